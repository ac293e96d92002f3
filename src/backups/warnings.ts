/** The sentences in which every command reports what the catalog has found. */
import { basename } from 'node:path';
import { formatId } from '../format/ids.ts';
import type { Series, StoredBackup } from './catalog.ts';
import { describeFall } from './falls.ts';
import { type BackupMark, parseBackupName } from './name.ts';

const SHORTFALLS: Partial<Record<BackupMark, string>> = {
  incomplete: 'an included file is missing or unfit, or the endpoints disagreed',
  unencrypted: 'S3 has not confirmed its server-side encryption',
};

/** Returns a warning if the name marks a usable backup. No check of its content can find the reason. */
export function describeShortfall(path: string): string[] {
  const mark = parseBackupName(basename(path))?.mark ?? 'good';
  return SHORTFALLS[mark] === undefined ? [] : [`${path} is marked as ${mark}: ${SHORTFALLS[mark]}`];
}

/** Names both sides of the open fall, if there is one. */
export function describeOpenFall({ openFall, newest }: Series): string | undefined {
  if (!openFall) return undefined;
  return `${describeFall(openFall)} after ${openFall.before.path}, so that backup may have data that the newest one, ${newest!.path}, lacks`;
}

export function describeAltered({ path, sizeBytes, seal }: StoredBackup): string {
  if (!seal) return `${path} has only ${sizeBytes} bytes`;
  if (sizeBytes === seal.sizeBytes) return `${path} does not have the digest in its name`;
  return `${path} has ${sizeBytes} bytes, but was stored with ${seal.sizeBytes}`;
}

/** Returns the warnings on open falls, and on sources that two clusters share. */
export function listSeriesWarnings(all: readonly Series[]): string[] {
  const shared = all.filter(({ rivals }) => rivals.length > 0).map(describeSharing);
  return [...all.flatMap((series) => describeOpenFall(series) ?? []), ...new Set(shared)];
}

function describeSharing({ source, clusterId, rivals }: Series): string {
  const ids = [clusterId, ...rivals.map((rival) => rival.at(-1)!.clusterId)].map(formatId).sort();
  return `the clusters ${ids.join(' and ')} share the source ${source}, and are judged apart: give each job its own --source`;
}
