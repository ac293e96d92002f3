/** The operations that write to disk, by command. `cases.gate.test.ts` fails if a command that writes is missing. */
import { readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { TRAILER_SIZE } from '../../src/format/backup/trailer.ts';
import type { Context } from '../../src/context.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import { k8sDiff } from '../../src/commands/k8s/diff.ts';
import { k8sExtract } from '../../src/commands/k8s/extract.ts';
import { convert } from '../../src/commands/convert/convert.ts';
import { defrag } from '../../src/commands/defrag/defrag.ts';
import { editDatabase } from '../../src/commands/edit/edit.ts';
import { OutputFile } from '../../src/output/file.ts';
import { recover } from '../../src/recovery/recover.ts';
import { fetchSnapshot } from '../../src/output/capture/fetch.ts';
import { writeMetricsFile } from '../../src/output/metrics-file.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import type { RestoreRequest } from '../../src/commands/restore/request.ts';
import { saveSnapshot } from '../../src/commands/save/stopped-member.ts';
import type { Version } from '../../src/store/versions.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { NEVER_MS } from '../support/fake-time.ts';
import { readFixture } from '../support/fixtures.ts';
import { buildKubeBackup, EDITED_SECRET, kubernetesDatabase } from '../support/kubernetes.ts';
import { sendBackup, startSnapshotServer } from '../support/snapshot-server.ts';
import { isFull } from '../support/tier.ts';
import {
  after,
  backup,
  type Case,
  DATA_DATABASE,
  dataDirectory,
  directory,
  file,
  TIMEOUT_MS,
  written,
} from './case.ts';
import { MIGRATIONS } from './migrate-cases.ts';
import type { Entry } from './tree.ts';

const PAGE_SIZE = 4096;

async function fetchFromServer(output: string, context: Context): Promise<void> {
  const backup = readFixture('snap/snap-3.6.db');
  const sent = { database: backup.subarray(0, -TRAILER_SIZE), digest: backup.subarray(-TRAILER_SIZE) };
  const { server, endpoint } = await startSnapshotServer((stream) => sendBackup(stream, sent));
  try {
    await fetchSnapshot({ endpoint, dialTimeoutMs: NEVER_MS, output }, context);
  } finally {
    await server.close(0);
  }
}

const DEFRAGS: Case[] = [
  {
    name: 'defrag of a data directory',
    isInGate: true,
    args: (root) => ['defrag', '--data-dir', join(root, 'data')],
    before: dataDirectory('datadir/datadir-3.6.tar.gz', 'd3.6'),
    run: (root, context) => defrag(join(root, 'data'), { timeout: TIMEOUT_MS }, context),
    checked: [{ path: 'data' }],
    swapped: DATA_DATABASE,
  },
  {
    name: 'defrag of a file to a new one',
    before: () =>
      new Map([
        ['in', directory()],
        ['in/backup.db', file(readFixture('snap/snap-3.5.db'))],
      ]),
    run: (root, context) =>
      defrag(join(root, 'in/backup.db'), { timeout: TIMEOUT_MS, output: join(root, 'in/out.db') }, context),
    checked: [{ path: 'in/backup.db' }, { path: 'in/out.db' }],
    isRefusedOnceDone: true,
  },
  {
    name: 'defrag of a backup in place',
    before: () => new Map([['backup.db', file(readFixture('snap/snap-3.7.db'), 0o640)]]),
    run: (root, context) => defrag(join(root, 'backup.db'), { timeout: TIMEOUT_MS, inPlace: true }, context),
    checked: [{ path: 'backup.db' }],
    swapped: 'backup.db',
  },
];

const CLUSTER = {
  initialCluster: 'm1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380',
  initialClusterToken: 'crash-test',
  learner: ['m3'],
};

type RestoreCase = Omit<Case, 'run' | 'isRefusedOnceDone'>;

/** Two runs must write the same bytes, so neither the token nor the revision has its default. */
function restoreCase(options: (root: string) => RestoreRequest, more: RestoreCase): Case {
  return {
    ...more,
    run: (root, context) =>
      restoreSnapshot(
        join(root, 'backup.db'),
        { initialClusterToken: CLUSTER.initialClusterToken, bump: 0, ...options(root) },
        context,
      ),
    isRefusedOnceDone: true,
  };
}

/** Returns a case that restores one member to `here/data`. */
const single = (
  name: string,
  version: Version,
  options: Partial<RestoreRequest> = {},
  isVariant = false,
): Case =>
  restoreCase((root) => ({ ...options, target: { dataDir: join(root, 'here/data') } }), {
    name,
    isVariant,
    before: backup(version),
    checked: [{ path: 'backup.db' }, { path: 'here/data' }],
  });

const MEMBERS = ['m1', 'm2', 'm3'].map((name) => `here/out/${name}.etcd`);
const EMPTY_TARGET: ReadonlyArray<[string, Entry]> = [
  ['here/data', directory()],
  ['here/data/lost+found', directory()],
];

/** A killed member whose database ends at entry 18 and whose WAL ends at 61. */
const behind = dataDirectory('tail/tail-before-3.6.tar.gz', 'tail-3.6');

const RESTORES: Case[] = [
  single('restore', '3.6'),
  single('restore with pages where they were', '3.6', { layout: 'preserved' }),
  single('restore with the digest alone', '3.7', { layout: 'quick' }, true),
  single('restore with a bumped revision', '3.5', { bump: 1000 }, true),
  single('restore for a newer version', '3.5', { targetVersion: '3.7' }, true),
  single('restore for an older version', '3.7', { targetVersion: '3.4', layout: 'preserved' }, true),
  restoreCase((root) => ({ target: { dataDir: join(root, 'here/a/b/data') } }), {
    name: 'restore into directories that are not there',
    before: backup('3.4'),
    checked: [{ path: 'here/a/b/data' }],
  }),
  restoreCase((root) => ({ target: { dataDir: join(root, 'here/data') } }), {
    name: 'restore onto a mount point',
    before: backup('3.6', EMPTY_TARGET),
    checked: [{ path: 'here/data' }],
  }),
  restoreCase((root) => ({ target: { dataDir: join(root, 'here/data'), walDir: join(root, 'here/log') } }), {
    name: 'restore with a log elsewhere',
    isInGate: true,
    before: backup('3.6'),
    checked: [{ path: 'here/data', walDir: 'here/log' }],
    inTheWay: ['here/log'],
  }),
  restoreCase((root) => ({ ...CLUSTER, target: { allMembers: join(root, 'here/out') } }), {
    name: 'restore of all members',
    before: backup('3.6'),
    checked: MEMBERS.map((path) => ({ path })),
  }),
  restoreCase(
    (root) => ({ ...CLUSTER, layout: 'preserved', target: { allMembers: join(root, 'here/out') } }),
    {
      name: 'restore of all members into a directory that is there',
      before: backup('3.5', [['here/out', directory()]]),
      checked: MEMBERS.map((path) => ({ path })),
      inTheWay: MEMBERS,
    },
  ),
  {
    name: 'restore from a stopped member',
    before: () => new Map([...behind(), ['here', directory(0o755)]]),
    run: (root, context) =>
      restoreSnapshot(
        join(root, 'data'),
        {
          initialClusterToken: CLUSTER.initialClusterToken,
          bump: 0,
          target: { dataDir: join(root, 'here/data') },
        },
        context,
      ),
    checked: [{ path: 'data' }, { path: 'here/data' }],
    isRefusedOnceDone: true,
  },
];

const SAVES: Case[] = [
  {
    name: 'save of a stopped member',
    isInGate: true,
    before: behind,
    run: (root, context) =>
      saveSnapshot({ dataDir: join(root, 'data'), output: join(root, 'backup.db') }, context),
    args: (root) => ['snapshot', 'save', '--data-dir', join(root, 'data'), '-o', join(root, 'backup.db')],
    checked: [{ path: 'data' }, { path: 'backup.db' }],
    isRefusedOnceDone: true,
  },
  {
    name: 'save from a running server',
    before: () => new Map([['here', directory(0o755)]]),
    run: (root, context) => fetchFromServer(join(root, 'here/backup.db'), context),
    checked: [{ path: 'here/backup.db' }],
    isRefusedOnceDone: true,
  },
];

const BUNDLES: Case[] = [
  {
    name: 'bundle of a backup',
    isInGate: true,
    before: backup('3.6'),
    run(root, context) {
      const path = join(root, 'backup.db');
      // The mtime is recorded in the manifest.
      utimesSync(path, 1e9, 1e9);
      const to = { file: join(root, 'here/backup.tar.gz') };
      return createBundle({ paths: [path], to, container: 'tar.gz', madeWith: 'a test' }, context);
    },
    checked: [{ path: 'backup.db' }],
    isRefusedOnceDone: true,
  },
];

const TO_LEVEL: Case = {
  name: 'convert of a stopped member',
  isInGate: true,
  before: () => new Map([...written('3.6')(), ['here', directory(0o755)]]),
  run: (root, context) =>
    convert(join(root, 'data'), { output: join(root, 'here/level'), to: 'level' }, context),
  checked: [{ path: 'data' }, { path: 'here/level' }],
  isRefusedOnceDone: true,
};

const CONVERSIONS: Case[] = [
  TO_LEVEL,
  {
    name: 'convert of a LevelDB to a file',
    before: () => after(TO_LEVEL),
    run: (root, context) => {
      const path = join(root, 'here/level/member/snap/db');
      return convert(path, { output: join(root, 'here/back.db'), to: 'bolt' }, context);
    },
    checked: [{ path: 'here/level' }, { path: 'here/back.db' }],
    isRefusedOnceDone: true,
  },
];

/** Returns a database in which the page with the last record is zeros. */
function withLostPage(): Uint8Array {
  const database = Buffer.from(readFixture('snap/snap-3.6.db').subarray(0, -TRAILER_SIZE));
  const start = Math.floor(mapDatabase(database).records.at(-1)!.valueStart / PAGE_SIZE) * PAGE_SIZE;
  return database.fill(0, start, start + PAGE_SIZE);
}

const RECOVERIES: Case[] = [
  {
    name: 'recover of a stopped member',
    before: behind,
    run: (root, context) => recover([join(root, 'data')], { output: join(root, 'rescued.db') }, context),
    checked: [{ path: 'data' }, { path: 'rescued.db' }],
    isRefusedOnceDone: true,
  },
  {
    name: 'recover with a list of losses',
    isInGate: true,
    before: () =>
      new Map([
        ['damaged.db', file(withLostPage())],
        ['here', directory(0o755)],
      ]),
    run(root, context) {
      const targets = { output: join(root, 'rescued.db'), lost: join(root, 'here/lost.jsonl') };
      return recover([join(root, 'damaged.db')], targets, context);
    },
    checked: [{ path: 'rescued.db' }],
    isRefusedOnceDone: true,
    inTheWay: ['here/lost.jsonl'],
  },
];

const editTo =
  (path: string): Case['run'] =>
  (root, context) =>
    editDatabase(
      join(root, path),
      { changes: { compact: 'latest' }, output: join(root, 'here/edited.db') },
      context,
    );

const EDITS: Case[] = [
  {
    name: 'edit of a stopped member',
    isInGate: true,
    before: () => new Map([...behind(), ['here', directory(0o755)]]),
    run: editTo('data'),
    checked: [{ path: 'data' }, { path: 'here/edited.db' }],
    isRefusedOnceDone: true,
  },
  {
    name: 'edit of a backup',
    before: backup('3.6'),
    run: editTo('backup.db'),
    checked: [{ path: 'backup.db' }, { path: 'here/edited.db' }],
    isRefusedOnceDone: true,
  },
];

const EXTRACT: Case = {
  name: 'extract of Kubernetes objects',
  isInGate: true,
  before: () => new Map([['backup.db', file(readFileSync(kubernetesDatabase('k8s-small')))]]),
  run(root, context) {
    const selection = { registryPrefix: '/registry', kind: 'namespaces' };
    const options = { ...selection, output: join(root, 'out'), onFinding() {} };
    return k8sExtract(join(root, 'backup.db'), options, context);
  },
  checked: [],
  isRefusedOnceDone: true,
};

const REVERT: Case = {
  name: 'patches that undo a change',
  isInGate: true,
  before: () => new Map([['backup.db', file(buildKubeBackup(EDITED_SECRET))]]),
  run(root, context) {
    const input = join(root, 'backup.db');
    return k8sDiff(
      `${input}@2`,
      input,
      { kind: 'secrets', revert: true, output: join(root, 'out') },
      context,
    );
  },
  checked: [],
  isRefusedOnceDone: true,
};

/** Covers `OutputFile.writeText`, through which `report` writes. */
const TEXT: Case = {
  name: 'text of a report',
  isInGate: true,
  before: () => new Map([['here', directory(0o755)]]),
  run: async (root, context) =>
    await new OutputFile(join(root, 'here/report.html'), {}, context).writeText('<html></html>\n'),
  checked: [],
  isRefusedOnceDone: true,
};

const METRICS: Case = {
  name: 'replacement of a metrics file',
  isInGate: true,
  before: () => new Map([['backup.prom', file(Buffer.from('old 1\n'), 0o644)]]),
  run: async (root, context) => writeMetricsFile(join(root, 'backup.prom'), 'new 1\n', context),
  checked: [],
  swapped: 'backup.prom',
};

export const CASES_BY_COMMAND: Readonly<Record<string, readonly Case[]>> = {
  defrag: DEFRAGS,
  'snapshot restore': RESTORES,
  'snapshot save': SAVES,
  'bundle create': BUNDLES,
  migrate: MIGRATIONS,
  convert: CONVERSIONS,
  recover: RECOVERIES,
  edit: EDITS,
  'k8s diff': [REVERT],
  'k8s extract': [EXTRACT],
  report: [TEXT],
  'snapshot verify': [METRICS],
};

export const CASES: readonly Case[] = Object.values(CASES_BY_COMMAND).flat();

/** The cases that this run uses for simulated faults and power cuts. */
export const CASES_OF_TIER = CASES.filter(({ isInGate }) => isFull || isInGate);
