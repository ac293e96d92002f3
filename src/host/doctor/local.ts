/** The table of the checks that need no model of the cluster, in the order in which their faults are removed. */
import { ToolError } from '../../errors.ts';
import { lacksSettings } from '../host.ts';
import type { CauseId } from './causes.ts';
import type { LocalFault } from './facts.ts';
import type { Observation } from './gather/observation.ts';
import { checkBackupAhead } from './local/backups.ts';
import type { LocalCheck } from './local/check.ts';
import * as machine from './local/machine.ts';
import { checkPermissions } from './local/permissions.ts';
import * as settings from './local/settings.ts';
import * as storage from './local/storage.ts';
import * as tls from './local/tls.ts';

/** A `latent` fault prevents a start, so it is the cause if etcd does not serve. */
type Row = readonly [id: CauseId, level: LocalFault['level'], check: LocalCheck];

const MANIFEST: Row = ['manifest-invalid', 'cause', settings.checkManifest];
const SETTINGS: Row = ['bad-setting', 'latent', settings.checkSettings];
const DETACHED: Row = ['data-detached', 'cause', storage.checkDetached];
const UNMOUNTED: Row = ['disk-unmounted', 'cause', storage.checkMount];
const FULL: Row = ['disk-full', 'latent', storage.checkFullDisk];

const CHECKS: readonly Row[] = [
  DETACHED,
  ['manifest-doubled', 'cause', settings.checkDoubledManifest],
  ['manifest-moved', 'cause', settings.checkManifestCopy],
  UNMOUNTED,
  ['binary-too-old', 'latent', settings.checkVersion],
  SETTINGS,
  ['data-off-volume', 'cause', storage.checkDataVolume],
  ['wal-misplaced', 'cause', storage.checkStrandedWal],
  ['force-new-cluster', 'cause', settings.checkForcedCluster],
  ['tls-file', 'cause', tls.checkTlsFiles],
  ['permissions', 'latent', checkPermissions],
  ['stray-entry', 'latent', storage.checkStrayEntry],
  ['address-changed', 'latent', machine.checkAddresses],
  ['database-locked', 'latent', machine.checkLock],
  ['port-in-use', 'cause', machine.checkPorts],
  ['suspended', 'cause', machine.checkSuspension],
  FULL,
  ['clock-skew', 'warning', tls.checkClocks],
  ['certificate-expired', 'cause', tls.checkExpiry],
  ['certificate-mismatch', 'cause', tls.checkCertificateMatch],
  ['service-failed', 'latent', machine.checkFailedUnit],
  ['service-stopped', 'latent', machine.checkStoppedUnit],
  ['image-missing', 'cause', machine.checkImage],
  ['client-url', 'cause', settings.checkClientUrls],
  ['slow-disk', 'symptom', storage.checkStallingDisk],
  ['killed', 'symptom', machine.checkKills],
  ['backup-ahead', 'warning', checkBackupAhead],
  ['not-loaded', 'warning', settings.checkUnloadedSettings],
  ['unused-restore', 'warning', storage.checkUnusedRestores],
  ['certificate-expiring', 'warning', tls.checkComingExpiry],
  ['no-next-segment', 'warning', storage.checkNextSegment],
  ['low-disk', 'warning', storage.checkLowDisk],
];

/** The defaults of etcd prove nothing about a member whose settings are unreadable. */
function selectChecks({ host }: Observation): readonly Row[] {
  if (host.manifestFault?.kind === 'invalid' || host.manifestFault?.kind === 'missing') return [MANIFEST];
  // k3s and RKE2 have their data in a fixed place.
  if (lacksSettings(host)) return [DETACHED, UNMOUNTED, FULL, SETTINGS];
  return host.settings.fileFault === undefined ? CHECKS : [SETTINGS];
}

/** A check is skipped at a file that is missing or hidden. The checks of that file, or `unobserved`, name that. */
function runCheck(check: LocalCheck, seen: Observation): ReturnType<LocalCheck> {
  try {
    return check(seen);
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

export function findLocalFaults(seen: Observation): LocalFault[] {
  const hasLeader = seen.own.metrics?.hasLeader === true;
  return selectChecks(seen).flatMap(([id, usualLevel, check]) => {
    const { proof = [], level = usualLevel, ...rest } = runCheck(check, seen) ?? {};
    if (proof.length === 0) return [];
    return {
      id,
      level: level === 'latent' && !hasLeader ? 'cause' : level,
      proof: [...new Set(proof)],
      ...rest,
    };
  });
}
