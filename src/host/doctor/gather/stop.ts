/** Reads what a `member` command has left of a stop, in every version. */
import { statSync } from 'node:fs';
import { isFile } from '../../../base/fs/directory.ts';
import { formatId } from '../../../format/ids.ts';
import { assertReadableVersion, readMarker } from '../../../format/stored-version.ts';
import { dataDirOf, type Host, savedPolicyPath, stopRecordPath, writtenMsOf } from '../../host.ts';
import { STOP_MS_MAX } from '../../readers/static-pod.ts';
import { type DoctorFacts, STOP_RECORD } from '../facts.ts';
import { parseOrSkip } from '../saved-facts.ts';
import type { Observation } from './observation.ts';

type Stop = DoctorFacts['host']['stop'];

/** The first version has no record, and the second has no marker. */
const VERSION = 2;

/** Returns the stop that is in effect. Throws `format.newer`. */
export function readStop({ host, editedHost = host, data }: Observation): Stop {
  const stop = readStopFiles(editedHost);
  if (!stop || stop.purpose === 'unknown') return stop;
  const { clusterId, policy, path } = stop;
  // A restore was given up if etcd has since run on other data. To finish it would drop those writes.
  const hasOtherData = data.clusterId !== undefined && formatId(data.clusterId) !== clusterId;
  const isGivenUp = hasOtherData && writtenMsOf(dataDirOf(host)) > statSync(path).mtimeMs + STOP_MS_MAX;
  return isGivenUp ? { purpose: 'stop', policy, path } : stop;
}

/** Returns the stop as it is stored. Throws `format.newer`. */
export function readStopFiles(host: Host): Stop {
  const { root, service } = host;
  if (!service) return undefined;
  const path = stopRecordPath(root, service.control);
  if (!isFile(path)) return migrateStop(host);
  const json = parseOrSkip(root.read(path) ?? '');
  assertReadableVersion(readMarker(json), { known: VERSION, file: path, what: 'the record of a stop' });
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
  if (control.kind !== 'container')
    return control.dropIn === undefined ? undefined : { purpose: 'unknown', path: control.dropIn };
  if (!log || !('containerId' in log)) return undefined;
  const path = savedPolicyPath(root, log.containerId);
  const policy = root.read(path)?.trim();
  return policy ? { purpose: 'unknown', path, policy } : undefined;
}
