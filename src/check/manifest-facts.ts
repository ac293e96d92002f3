/** Compares the facts in a manifest with the result of `verify`. `openInput` has checked the parts. */
import { Pacer } from '../base/work/pacer.ts';
import { type FindingSink, ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { OpenedInput } from '../input/input.ts';
import { REFETCH_HINT } from '../input/manifest-check.ts';
import { type Manifest, MANIFEST_NAME } from '../input/manifest.ts';
import { openDatabase } from '../store/database.ts';
import { hashKv } from '../store/mvcc/hash.ts';
import type { Facts } from './report.ts';

interface HashFacts {
  hashKv?: number;
  hashCompactRevision?: number;
}

type Fact = readonly [
  name: Exclude<keyof (Facts & HashFacts), 'kubernetes'>,
  of: (manifest: Manifest) => string | number | undefined,
  /** Name of the fact in the `verify` report, if it differs from the name in the manifest. */
  reported?: keyof HashFacts,
];

/** Facts that occur in both a manifest and a report. */
const FACTS: readonly Fact[] = [
  ['revision', ({ revision }) => revision],
  // Compare with the revision that the KV hash uses, which includes a scheduled but unfinished compaction.
  ['compactRevision', ({ compactRevision }) => compactRevision, 'hashCompactRevision'],
  ['hashKv', (manifest) => manifest.hashKv?.hash],
  ['consistentIndex', ({ consistentIndex }) => consistentIndex],
  ['clusterVersion', ({ clusterVersion }) => clusterVersion],
  ['memberId', ({ memberId }) => (memberId === undefined ? undefined : formatId(memberId))],
  ['clusterId', ({ clusterId }) => (clusterId === undefined ? undefined : formatId(clusterId))],
  ['logFirstIndex', ({ log }) => log?.firstIndex],
  ['logLastIndex', ({ log }) => log?.lastIndex],
  ['logLastTerm', ({ log }) => log?.lastTerm],
  ['logCommit', ({ log }) => log?.commit],
];

/**
 * Reports values in the manifest that contradict the data. The digest of the manifest cannot detect them if the
 * manifest was rewritten with a new digest.
 */
export function checkFacts(manifest: Manifest, facts: Facts & HashFacts, sink: FindingSink): void {
  for (const [name, of, reported = name] of FACTS) {
    const [said, found] = [of(manifest), facts[reported]];
    if (said === undefined || found === undefined || said === found) continue;
    const message = `the manifest says ${name} ${said}, but it is ${String(found)}`;
    sink({
      code: 'bundle.manifest',
      severity: 'lossy',
      where: { file: MANIFEST_NAME, field: name },
      message,
      hint: REFETCH_HINT,
    });
  }
}

/** Recomputes the KV hash, because operators compare the manifest's value between members. */
export async function hashFacts(input: OpenedInput): Promise<HashFacts> {
  const revision = input.manifest?.hashKv?.revision;
  if (revision === undefined) return {};
  const { signal, progress } = input.context;
  const pacer = new Pacer({ signal, progress: progress?.('hashing') });
  try {
    using database = openDatabase(input.database, () => {});
    const { hash, compactRevision } = await hashKv(database.bolt, { revision, pacer });
    return { hashKv: hash, hashCompactRevision: compactRevision };
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return {};
    throw error;
  }
}
