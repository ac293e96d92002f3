/**
 * Runs one case in a process that will be killed: `node victim.js JOB`, where JOB is JSON. Reports progress on
 * descriptor 3: `go` after loading, each file operation before it starts, and `done` with the duration in milliseconds.
 */
import { writeSync } from 'node:fs';
import { basename } from 'node:path';
import { plainContext } from '../../src/context.ts';
import { type DiskCall, type Fault, faultyDisk } from '../support/faulty-disk.ts';
import { CASES } from './cases.ts';
import { LARGE_CASES } from './large.ts';

export interface Job {
  /** Name of the case. */
  case: string;
  root: string;
  fault?: Fault;
}

const TRACE = 3;

const say = (text: string): void => void writeSync(TRACE, `${text}\n`);

const job = JSON.parse(process.argv[2]!) as Job;
const found = [...CASES, ...LARGE_CASES].find(({ name }) => name === job.case)!;
const onCall = ({ operation, path, to }: DiskCall): void => say(`${operation} ${basename(to ?? path)}`);
// Background writes are allowed only without a fault, because a fault needs deterministic operation numbers.
const disk = faultyDisk(job.fault, { onCall, isOrdered: job.fault !== undefined });
say('go');
const began = performance.now();
await found.run(job.root, plainContext({ disk }));
say(`done ${performance.now() - began}`);
