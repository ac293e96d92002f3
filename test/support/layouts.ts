/** Builds the folders in which each distribution keeps its backups. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Readable } from 'node:stream';
import { deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { startEncryption } from '../../src/format/archive/age.ts';
import { plainContext } from '../../src/context.ts';
import { listInputs, type ListOptions } from '../../src/input/backup-list.ts';
import { toExitStatus } from '../../src/commands/verify/command.ts';
import { BACKUP_STATES, type BackupState } from '../../src/commands/verify/states.ts';
import { type VerifiedBackups, verifySeries } from '../../src/commands/verify/verify-series.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { tarOf, zipOf } from './archives.ts';
import { readFixture, unpacked } from './fixtures.ts';

/** Contents by relative path. */
export type Files = Record<string, Uint8Array>;

const KEY_FILE = readFixture('wrappers/test-key.txt').toString();
export const IDENTITY = /AGE-SECRET-KEY-\w+/.exec(KEY_FILE)![0];
export const RECIPIENT = /age1\w+/.exec(KEY_FILE)![0];

export async function encrypted(bytes: Uint8Array): Promise<Buffer> {
  return await buffer((await startEncryption([RECIPIENT])).encrypt(Readable.from([bytes])));
}

/** Revision N is dated N seconds after this time. */
const EPOCH_SECONDS = 1_772_442_000;

export function gardenerName(kind: 'Full' | 'Incr', first: number, last: number, suffix = ''): string {
  const [from, to] = [first, last].map((revision) => String(revision).padStart(8, '0'));
  return `${kind}-${from}-${to}-${EPOCH_SECONDS + last}${suffix}`;
}

const JSON_FILE = Buffer.from('{}');

/** The files of one backup in each layout. `day` is 1 to 9, and the first file is the backup. */
export const LAYOUTS: Record<string, (backup: Uint8Array, day: number) => Files | Promise<Files>> = {
  plain: (backup, day) => ({ [`${day}.db`]: backup, SHA256SUMS: JSON_FILE }),
  k3s: (backup, day) => ({
    [`etcd-snapshot-a-177244200${day}.zip`]: zipOf({ [`etcd-snapshot-a-177244200${day}`]: backup }),
    [`.metadata/etcd-snapshot-a-177244200${day}.zip`]: JSON_FILE,
  }),
  RKE1: (backup, day) => {
    const name = `2026-03-0${day}T09:00:00Z_etcd`;
    const entries = { [`/backup/${name}`]: backup, [`/etc/kubernetes/${name}.rkestate`]: JSON_FILE };
    return { [`${name}.zip`]: zipOf(entries) };
  },
  k0s: (backup, day) => ({
    [`k0s_backup_2026-03-0${day}T09_00_00_000Z.tar.gz`]: gzipSync(
      tarOf({ 'k0s.yaml': JSON_FILE, 'etcd-snapshot.db': backup, 'pki/ca.crt': JSON_FILE }),
    ),
  }),
  Kubespray: (backup, day) => ({
    [`etcd-2026-03-0${day}_09:00:00/snapshot.db`]: backup,
    [`etcd-2026-03-0${day}_09:00:00/member/snap/db`]: readFileSync(
      unpacked('wrappers/kubespray.tar.gz', 'young/member/snap/db'),
    ),
  }),
  OpenShift: (backup, day) => ({
    [`snapshot_2026-03-0${day}_090000.db`]: backup,
    [`static_kuberesources_2026-03-0${day}_090000.tar.gz`]: gzipSync(tarOf({ 'tls.crt': JSON_FILE })),
  }),
  kOps: (backup, day) => ({
    [`2026-03-0${day}T09:00:00Z-00000${day}/etcd.backup.gz`]: gzipSync(backup),
    [`2026-03-0${day}T09:00:00Z-00000${day}/_etcd_backup.meta`]: JSON_FILE,
    'control/etcd-cluster-spec': JSON_FILE,
  }),
  gardener: (backup, day) => ({ [`v2/${gardenerName('Full', 0, day, '.zlib')}`]: deflateSync(backup) }),
  Talos: async (backup, day) => ({
    [`c-2026-03-0${day}T09:00:00Z.snap.zst.age`]: await encrypted(zstdCompressSync(backup)),
  }),
};

export function writeFiles(folder: string, files: Files): string {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return folder;
}

interface CountedSeries extends VerifiedBackups {
  outcome: ReturnType<typeof toExitStatus>;
  counts: Record<BackupState, number>;
}

/** Verifies operands as the command does, with the test key. */
export async function verifyAll(paths: readonly string[], options: ListOptions = {}): Promise<CountedSeries> {
  const context = plainContext({ identities: [IDENTITY] });
  const lists = await listInputs(paths, options, context);
  const series = await verifySeries(
    lists,
    { ...options, verify: ({ path }) => verifySnapshot(path, {}, context) },
    context,
  );
  const counts = BACKUP_STATES.map((state) => [
    state,
    series.backups.filter((backup) => backup.state === state).length,
  ]);
  return { ...series, outcome: toExitStatus(series.verdict), counts: Object.fromEntries(counts) };
}
