/** Benchmark jobs: our command, the equivalent Go command, and the target ratio. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, mkdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { BenchShape } from '../oracle/bench-database.ts';
import { type Build, program, type Tool } from '../oracle/cache.ts';
import { peerUrlOf, type Ports, QUICK } from '../oracle/server.ts';
import { type BenchCommand, DAMAGED } from './measure.ts';
import { copyWithZeroedLeaves, NO_SNAPSHOTS } from './recovery-inputs.ts';

export interface Job {
  name: string;
  ours: BenchCommand;
  /** Absent if only our time and memory are of interest. */
  theirs?: BenchCommand;
  /** Maximum ratio of our wall time to theirs. */
  target: number | undefined;
  /** Maximum for our peak memory. */
  targetBytes: number | undefined;
}

export interface Places {
  /** Root of the checkout. */
  root: string;
  /** A backup with its trailer. */
  backup: string;
  shape: BenchShape;
  /** Free ports for an etcd. */
  ports: Ports;
  /** A backup of a few pages. */
  small: string;
  /** Directory for output, emptied between runs. */
  scratch: string;
  /** Endpoint of a running etcd 3.6 with the same data. */
  endpoint: string;
  /** A data directory with a WAL of 190 MB in three segments. */
  logged: string;
  /** A data directory with a WAL of 60 MB in small entries. */
  smallEntries: string;
  /** A data directory with a complete WAL and no database. */
  unapplied: string;
}

const MB = 1_000_000;
const TRAILER_SIZE = 32;
/** A script that runs etcd until it has applied its WAL and is ready. `$0` is the path for a pipe. */
const UNTIL_READY = `mkfifo "$0"; "$@" 2>"$0" & pid=$!
grep -q 'ready to serve client requests' "$0"; found=$?
kill -KILL "$pid"; wait; exit "$found"`;

const THREE = ['a', 'b', 'c'];
const THREE_MEMBERS = `--initial-cluster=${THREE.map((name) => `${name}=http://${name}:2380`).join()}`;
const BUMP = ['--bump-revision=1000000000', '--mark-compacted'];

/** The goals of the core commands for each database. */
const TARGETS = {
  compacted: { verify: 1.4, status: 0.9, defrag: 0.7, restore: 0.9, hashkv: 0.5, firstRead: 0.7 },
  live: { verify: 1.4, status: 0.9, defrag: 0.7, restore: 0.8, hashkv: 0.5, firstRead: 0.65 },
  many: { verify: 2.4, status: 0.6, defrag: 0.5, restore: 0.9, hashkv: 0.25, firstRead: 0.5 },
  'many-compacted': { verify: 2.4, status: 0.9, defrag: 0.7, restore: 0.9, hashkv: 0.5, firstRead: 0.7 },
};
const CORE_BYTES_MAX = 150 * MB;

/** Returns the jobs by table. */
export function jobs(places: Places): Record<'core' | 'others' | 'growth', Job[]> {
  const { root, backup, shape, ports, small, scratch, endpoint, logged, smallEntries, unapplied } = places;
  const ours = (label: string, ...args: string[]): BenchCommand => ({
    label,
    file: process.execPath,
    args: [join(root, 'bin', 'etcdkit.js'), ...args],
  });
  const theirs = (version: Build, tool: Tool, ...args: string[]): BenchCommand => {
    const { file, args: first } = program(version, tool);
    return { label: `${tool} ${version} ${args[0]}`, file, args: [...first, ...args] };
  };
  const fresh = (command: BenchCommand, prepare: () => void, reads = backup): BenchCommand => ({
    ...command,
    prepare,
    reads,
  });
  const reading = (command: BenchCommand): BenchCommand => ({ ...command, reads: backup });

  const dataDir = join(scratch, 'data');
  const database = join(dataDir, 'member', 'snap', 'db');
  const empty = (): void => rmSync(scratch, { recursive: true, force: true });
  const withDataDir = (): void => {
    empty();
    mkdirSync(dirname(database), { recursive: true });
    copyFileSync(backup, database);
    truncateSync(database, statSync(backup).size - TRAILER_SIZE);
  };
  const withDatabase = (): void => void (existsSync(database) || withDataDir());
  const withScratch = (): void => {
    empty();
    mkdirSync(scratch, { recursive: true });
  };
  const copy = join(scratch, 'copy.db');
  const withCopy = (): void => {
    if (existsSync(copy)) return;
    withScratch();
    copyFileSync(backup, copy);
  };
  const node = [process.execPath, join(root, 'bin', 'etcdkit.js')];
  const packed = join(scratch, 'backup.db.gz');
  const withPacked = (): void => {
    if (existsSync(packed)) return;
    withScratch();
    copyFileSync(backup, join(scratch, 'backup.db'));
    execFileSync('gzip', [join(scratch, 'backup.db')]);
  };
  const bundle = (name: string, ...flags: string[]): Job => ({
    name: `${name} (theirs: gzip -t, then our snapshot verify)`,
    ours: fresh(ours('verify', 'verify', packed, ...flags), withPacked, packed),
    theirs: fresh(
      {
        label: 'gzip -t, snapshot verify',
        file: 'sh',
        args: ['-c', 'gzip -t "$1" && "$2" "$3" snapshot verify "$4"', 'sh', packed, ...node, backup],
      },
      withPacked,
      packed,
    ),
    target: 1.5,
    targetBytes: 250 * MB,
  });
  const target = join(scratch, 'restored');
  const digest = reading({ label: 'openssl', file: 'openssl', args: ['dgst', '-sha256', backup] });
  const defrag = ours('defrag', 'defrag', '--data-dir', dataDir);
  const ourStatus = ours('status', 'snapshot', 'status', backup);
  const restore = theirs('3.6', 'etcdutl', 'snapshot', 'restore', backup, '--data-dir', target);
  const rescued = join(scratch, 'rescued.db');
  const damagedOf = (leafCount: number): string => join(scratch, `damaged-${leafCount}.db`);
  const withDamaged = (leafCount: number): void => {
    rmSync(rescued, { force: true });
    if (existsSync(damagedOf(leafCount))) return;
    withScratch();
    copyWithZeroedLeaves(backup, damagedOf(leafCount), leafCount);
    execFileSync('sync', [damagedOf(leafCount)]);
  };
  /** Runs a command whose last argument is a backup with zeroed leaves. */
  const onDamaged = (leafCount: number, label: string, ...args: string[]): BenchCommand => {
    const command = { ...ours(label, ...args, damagedOf(leafCount)), exitCode: DAMAGED };
    return fresh(command, () => withDamaged(leafCount), damagedOf(leafCount));
  };
  const withUnapplied = (): void => {
    withScratch();
    cpSync(unapplied, dataDir, { recursive: true });
    execFileSync('sync', ['--file-system', dataDir]);
  };
  const etcd = theirs(
    '3.6',
    'etcd',
    `--data-dir=${dataDir}`,
    `--snapshot-count=${NO_SNAPSHOTS}`,
    ...QUICK,
    ...['listen-peer', 'listen-client', 'advertise-client'].map(
      (name) => `--${name}-urls=http://127.0.0.1:0`,
    ),
  );
  const replay = (name: string, ...flags: string[]): Job => ({
    name: `${name} from a WAL of 100,000 writes (theirs: the start of etcd)`,
    ours: { ...ours('recover', 'recover', dataDir, ...flags), prepare: withUnapplied },
    theirs: {
      label: 'etcd 3.6',
      file: 'sh',
      args: ['-c', UNTIL_READY, join(scratch, 'log'), etcd.file, ...etcd.args],
      prepare: withUnapplied,
    },
    target: 1,
    targetBytes: undefined,
  });

  const dump = (what: string, path: string): Job => ({
    name: `wal dump of ${what} (theirs: etcd-dump-logs)`,
    ours: ours('wal dump', 'wal', 'dump', path),
    theirs: theirs('tools', 'etcd-dump-logs', path),
    target: 1,
    targetBytes: 250 * MB,
  });
  const emptyNode = { label: 'node -e 0', file: process.execPath, args: ['-e', '0'] };

  const [peerUrl, clientUrl] = [peerUrlOf(ports), `http://127.0.0.1:${ports.client}`];
  const memberFlags = [
    `--data-dir=${target}`,
    `--initial-cluster=default=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const bumped = ['snapshot', 'restore', backup, ...memberFlags, ...BUMP];
  /** Restores, starts etcd 3.6 on the result, and reads one key. */
  const untilFirstRead = (restoring: BenchCommand): BenchCommand => {
    const urls = [
      `--listen-peer-urls=${peerUrl}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
    ];
    const start = theirs('3.6', 'etcd', ...memberFlags, ...urls, ...QUICK);
    const read = theirs('3.6', 'etcdctl', `--endpoints=${clientUrl}`, 'get', 'key');
    const [restoreLine, startLine, readLine] = [restoring, start, read].map(toShellLine);
    const script = `${restoreLine} && mkfifo "$0" || exit
${startLine} 2>"$0" & pid=$!
exec 3<"$0"; grep -q 'serving client traffic' <&3; cat <&3 >/dev/null &
${readLine}; status=$?
kill -KILL "$pid"; wait; exit "$status"`;
    return fresh(
      { label: `${restoring.label}, etcd, get`, file: 'sh', args: ['-c', script, join(scratch, 'log')] },
      withScratch,
    );
  };

  const restoreOne = (name: string): BenchCommand => {
    const flags = [
      `--name=${name}`,
      `--data-dir=${target}-${name}`,
      `--initial-advertise-peer-urls=http://${name}:2380`,
    ];
    return theirs('3.6', 'etcdutl', 'snapshot', 'restore', backup, THREE_MEMBERS, ...flags, ...BUMP);
  };

  const coreJob = (
    name: keyof typeof TARGETS.live,
    other: string,
    commands: Pick<Job, 'ours' | 'theirs'>,
  ): Job => ({
    name: `${name} (theirs: ${other})`,
    ...commands,
    target: TARGETS[shape][name],
    targetBytes: CORE_BYTES_MAX,
  });
  const core: Job[] = [
    coreJob('verify', 'openssl dgst -sha256', {
      ours: reading(ours('verify', 'verify', backup)),
      theirs: digest,
    }),
    coreJob('status', 'etcdutl 3.6', {
      ours: reading(ourStatus),
      theirs: reading(theirs('3.6', 'etcdutl', 'snapshot', 'status', backup)),
    }),
    coreJob('status', 'etcdutl 3.6, on a database without a SHA-256', {
      ours: fresh(ours('status without a SHA-256', 'status', database), withDatabase, database),
      theirs: fresh(theirs('3.6', 'etcdutl', 'snapshot', 'status', database), withDatabase, database),
    }),
    coreJob('restore', 'etcdutl 3.6', {
      ours: fresh(ours('restore', 'restore', backup, '--bump-revision=0', '--data-dir', target), withScratch),
      theirs: fresh(restore, withScratch),
    }),
    {
      name: 'restore with a bump (theirs: etcdutl 3.6)',
      ours: fresh(ours('restore with a bump', ...bumped), withScratch),
      theirs: fresh(theirs('3.6', 'etcdutl', ...bumped), withScratch),
      target: TARGETS[shape].restore,
      targetBytes: 160 * MB,
    },
    {
      name: 'restore of three members (theirs: three runs of etcdutl 3.6)',
      ours: fresh(
        ours('restore of three', 'restore', backup, '--all-members', target, THREE_MEMBERS),
        withScratch,
      ),
      theirs: fresh(
        {
          label: 'etcdutl 3.6, three times',
          file: 'sh',
          args: ['-c', THREE.map(restoreOne).map(toShellLine).join(' && ')],
        },
        withScratch,
      ),
      target: 0.5,
      targetBytes: 200 * MB,
    },
    {
      name: 'backup to first read (theirs: etcdutl 3.6; the peak includes etcd)',
      ours: untilFirstRead(ours('first read', ...bumped)),
      theirs: untilFirstRead(theirs('3.6', 'etcdutl', ...bumped)),
      target: TARGETS[shape].firstRead,
      targetBytes: undefined,
    },
    coreJob('defrag', 'etcdutl 3.6', {
      ours: fresh(defrag, withDataDir, database),
      theirs: fresh(theirs('3.6', 'etcdutl', 'defrag', '--data-dir', dataDir), withDataDir, database),
    }),
    coreJob('hashkv', 'etcdutl 3.7', {
      ours: reading(ours('hashkv', 'hashkv', backup)),
      // etcdutl rewrites its input, so each run gets a fresh copy.
      theirs: fresh(theirs('3.7', 'etcdutl', 'hashkv', copy), withCopy, copy),
    }),
  ];
  const report = fresh(ours('report', 'report', backup, '-o', join(scratch, 'report.html')), withScratch);
  const du = reading(ours('du', 'du', backup));
  const growth = [
    digest,
    ...core
      .map((job) => job.ours)
      .filter(({ label }) => !/^(?:status|first read|restore with|restore of)/.test(label)),
    du,
    report,
    onDamaged(1, 'recover -o with one zeroed leaf', 'recover', '-o', rescued),
    onDamaged(100, 'recover -o with 100 zeroed leaves', 'recover', '-o', rescued),
  ].map((command) => ({
    name: command.label,
    ours: command,
    target: undefined,
    targetBytes: 1000 * MB,
  }));
  const others: Job[] = [
    {
      name: 'restore --quick --preserve-layout (theirs: etcdutl 3.6)',
      ours: fresh(
        ours(
          'restore',
          'restore',
          backup,
          '--quick',
          '--preserve-layout',
          '--bump-revision=0',
          '--data-dir',
          target,
        ),
        withScratch,
      ),
      theirs: fresh(restore, withScratch),
      target: 0.45,
      targetBytes: CORE_BYTES_MAX,
    },
    {
      name: 'status of a small file (theirs: node -e 0)',
      ours: ours('status', 'snapshot', 'status', small),
      theirs: emptyNode,
      target: 1.4,
      targetBytes: undefined,
    },
    {
      name: 'defrag to a new file (theirs: bbolt compact)',
      ours: fresh(
        ours('defrag -o', 'defrag', database, '-o', join(scratch, 'compact.db')),
        withDataDir,
        database,
      ),
      theirs: fresh(
        theirs('3.7', 'bbolt', 'compact', '-o', join(scratch, 'compact.db'), database),
        withDataDir,
        database,
      ),
      target: 0.2,
      targetBytes: 200 * MB,
    },
    {
      name: 'du (theirs: our status)',
      ours: du,
      theirs: reading(ourStatus),
      target: 1.5,
      targetBytes: 250 * MB,
    },
    {
      name: 'report (theirs: our snapshot verify)',
      ours: report,
      theirs: reading(ours('verify', 'snapshot', 'verify', backup)),
      target: 2,
      targetBytes: 250 * MB,
    },
    {
      name: 'diff of two revisions (theirs: our status)',
      ours: reading({ ...ours('diff', 'diff', `${backup}@${heldRevision(ourStatus)}`, backup), exitCode: 1 }),
      theirs: reading(ourStatus),
      target: 1.5,
      targetBytes: 250 * MB,
    },
    {
      name: 'kv get of everything as JSON (theirs: etcdctl, from a running etcd)',
      ours: reading(ours('kv get', 'kv', 'get', backup, '', '--prefix', '-w', 'json')),
      theirs: theirs(
        ...(['3.6', 'etcdctl', 'get', '', '--prefix', '-w', 'json'] as const),
        ...[`--endpoints=${endpoint}`, '--command-timeout=100s'],
      ),
      target: 1,
      targetBytes: 250 * MB,
    },
    dump('190 MB', logged),
    dump('60 MB in entries of 200 bytes', smallEntries),
    {
      name: 'recover with one zeroed leaf (theirs: our snapshot verify)',
      ours: onDamaged(1, 'recover', 'recover', '-o', rescued),
      theirs: onDamaged(1, 'verify', 'snapshot', 'verify'),
      target: 3,
      targetBytes: 250 * MB,
    },
    replay('recover, plan only,'),
    replay('recover -o', '-o', rescued),
    bundle('verify of an archive'),
    bundle('verify of an archive without history and schema', '--layers', 'SHA-256,pages,WAL'),
    {
      name: 'version (theirs: node -e 0)',
      ours: ours('version', 'version'),
      theirs: emptyNode,
      target: 1.6,
      targetBytes: undefined,
    },
  ];
  return { core, others, growth };
}

/** The database is compacted at 73 % of its newest revision, so half of the later revisions count as changed. */
function heldRevision({ file, args }: BenchCommand): number {
  const { revision } = JSON.parse(execFileSync(file, [...args, '-w', 'json']).toString()) as {
    revision: number;
  };
  return Math.round(revision * 0.87);
}

function toShellLine({ file, args }: BenchCommand): string {
  return [file, ...args].map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
}
