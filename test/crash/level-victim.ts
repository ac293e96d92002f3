/**
 * Drives a level backend while its system calls are traced: `node level-victim.js ROOT SEED ROUNDS`. Reports each
 * commit in `ROOT.told`, and finally writes the content of every commit to `ROOT.json`.
 */
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { realDisk } from '../../src/base/fs/disk.ts';
import { LevelBackend } from '../../src/server/backend/level.ts';
import { randomFor } from '../support/mutate.ts';
import { type Acknowledged, drive } from './backend-run.ts';

const [root = '', seed = '0', rounds = '0'] = process.argv.slice(2);
const told = openSync(`${root}.told`, 'w');
const acknowledged: Acknowledged[] = [];
await drive(root, realDisk(), randomFor(Number(seed), 0), {
  rounds: Number(rounds),
  callCount: () => writeSync(told, '.'),
  acknowledged,
  open: LevelBackend.open,
});
closeSync(told);
const states = acknowledged.map(({ content }) => [...content].map(([bucket, rows]) => [bucket, [...rows]]));
writeFileSync(`${root}.json`, JSON.stringify(states));
