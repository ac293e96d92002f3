/** Reads what a `member` command has left of a stop, in every version. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { isFile } from '../../../base/fs/directory.ts';
import { formatId } from '../../../format/ids.ts';
import { assertReadableVersion, parseStored, readMarker } from '../../../format/stored-version.ts';
import { dataDirOf, type Host, savedPolicyPath, stopRecordPath, writtenMsOf } from '../../host.ts';
import { STOP_MS_MAX } from '../../readers/static-pod.ts';
import { type DoctorFacts, STOP_RECORD } from '../facts.ts';
import { MEMBER_DIRECTORY } from '../../../format/datadir.ts';
import type { Observation } from './observation.ts';

type Stop = DoctorFacts['host']['stop'];

/** The first version has no record, and the second has no marker. Later ones add arguments. */
export const STOP_VERSION = 4;

/** Returns the stop that is in effect. Throws `format.newer`. */
export function readStop({ host, editedHost = host, data }: Observation): Stop {
  const stop = readStopFiles(editedHost);
  if (!stop || stop.purpose === 'unknown') return stop;
  const { purpose, clusterId, policy, path } = stop;
  const hasOtherData = data.clusterId !== undefined && formatId(data.clusterId) !== clusterId;
  if (!hasOtherData || !hasRunSince(dataDirOf(host), statSync(path).mtimeMs)) return stop;
  return purpose === 'install' ? { ...stop, hasRunSince: true } : { purpose: 'stop', policy, path };
}

/** Returns whether etcd has created its data after this time, or has written to it for longer than a stop takes. */
function hasRunSince(dataDir: string, timeMs: number): boolean {
  const created = statSync(join(dataDir, MEMBER_DIRECTORY), { throwIfNoEntry: false })?.birthtimeMs ?? 0;
  return created > timeMs || writtenMsOf(dataDir) > timeMs + STOP_MS_MAX;
}

/** Returns the stop as it is stored. Throws `format.newer`. */
export function readStopFiles(host: Host): Stop {
  const { root, service } = host;
  if (!service) return undefined;
  const path = stopRecordPath(root, service.control);
  if (!isFile(path)) return migrateStop(host);
  const json = parseStored(root.read(path) ?? '');
  assertReadableVersion(readMarker(json), { known: STOP_VERSION, file: path, what: 'the record of a stop' });
  // A damaged record still shows that etcd was stopped.
  return { ...(STOP_RECORD.safeParse(json).data ?? { purpose: 'stop' }), path };
}

/** Returns the stop that the service itself shows. That is the first version, and all that remains if the record is lost. */
function migrateStop({ root, service, log }: Host): Stop {
  const { control } = service!;
  if (control.kind === 'pod') {
    // The steps by hand park only the manifest of etcd.
    const isHeld = control.isParked && Boolean(control.heldManifests?.length);
    return isHeld ? { purpose: 'unknown', path: control.parkedPath } : undefined;
  }
  if (control.kind !== 'container') {
    const path = control.dropIn ?? (control.kind === 'unit' ? control.hiddenLinks?.[0] : undefined);
    return path === undefined ? undefined : { purpose: 'unknown', path };
  }
  if (!log || !('containerId' in log)) return undefined;
  const path = savedPolicyPath(root, log.containerId);
  const policy = root.read(path)?.trim();
  return policy ? { purpose: 'unknown', path, policy } : undefined;
}
