/** The state that the steps of `kv restore` share. */
import type { Client } from '../../client/client.ts';
import type { ScanRange } from '../../store/backend/backend.ts';
import type { Plan } from './plan.ts';
import type { RestoreRecord } from './record.ts';
import type { KeySource } from './source.ts';
import type { KvRestoreOptions, KvRestoreResult } from './types.ts';

export interface Job extends KeySource {
  path: string;
  range: ScanRange;
  /** The prefix of the keys in the cluster, if they are selected by one. */
  targetPrefix: string | undefined;
  untilAt: string | null;
  client: Client;
  options: KvRestoreOptions;
}

/** A job that is being written. */
export interface RunningJob extends Job {
  plan: Plan;
  record: RestoreRecord;
  report: KvRestoreResult;
  /** Result of the write of each key, by its index. Undefined if the key was not sent or its guard failed. */
  writes: Array<{ revision: number; lease: bigint } | 'too-large' | undefined>;
}
