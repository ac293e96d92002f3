/** Checks of the manifest, the settings and the version. */
import { basename } from 'node:path';
import { isNewer } from '../../../datadir/upgrade.ts';
import { formatMinor, isSupportedVersion, knownVersion, TRAITS } from '../../../store/versions.ts';
import { dataDirOf, lacksSettings, mountOf, unmountedPaths } from '../../host.ts';
import { freePathFor, POD_MANIFEST_NAME } from '../../readers/static-pod.ts';
import { launchErrorsOf } from '../../settings/launch-errors.ts';
import { isSwitchedOn, settingText } from '../../settings/launch.ts';
import { judgeSettings } from '../../settings/version-check.ts';
import type { Observation } from '../gather/observation.ts';
import { type LocalCheck, warningIf } from './check.ts';

export const checkManifest: LocalCheck = ({ host: { manifestFault: fault, source } }) => ({
  proof: [
    fault?.kind === 'invalid'
      ? `${source}: ${fault.reason}`
      : `${source} does not exist, but the API server uses an etcd on this host`,
  ],
});

export const checkDoubledManifest: LocalCheck = ({ host }) => {
  const { manifestFault: fault, source, root } = host;
  if (fault?.kind !== 'doubled') return undefined;
  const dataDirs = [dataDirOf(host), ...fault.dataDirs];
  const proof = [source, ...fault.others].map(
    (path, at) => `${path} defines etcd, with its data in ${dataDirs[at]}`,
  );
  const moves = fault.others.map((from) => ({ from, to: freePathFor(root, `unused-${basename(from)}`) }));
  const isClear = fault.isCertain && basename(source) === POD_MANIFEST_NAME;
  return { proof, fix: isClear ? { kind: 'move', moves } : undefined };
};

/** A manifest that was only moved is started again by the decision table. */
export const checkManifestCopy: LocalCheck = ({ host: { manifestFault: fault, source } }) =>
  fault?.kind === 'moved' && !fault.isCertain
    ? { proof: [`the only manifest is ${source}, whose name suggests an old copy`] }
    : undefined;

export const checkVersion: LocalCheck = ({ version, data, host }) => {
  if (!version || !data.schema) return undefined;
  const { storageVersion, clusterVersion, downgrade } = data.schema;
  const known = knownVersion(formatMinor(version));
  // etcd 3.4 does not read these marks. The full check shows whether it can start.
  if (known && !isSupportedVersion(known)) return undefined;
  const marks = {
    storage: !known || TRAITS[known].hasStorageVersion ? storageVersion : undefined,
    cluster: downgrade?.isEnabled ? downgrade.targetVersion : clusterVersion,
  };
  const [kind, mark] =
    Object.entries(marks).find(([, one]) => one !== undefined && isNewer(one, version)) ?? [];
  if (!kind) return undefined;
  return {
    proof: [
      `${host.source} starts etcd ${formatMinor(version)}`,
      `the ${kind} version of its data is ${mark}`,
    ],
  };
};

function listSettingErrors({ host, version, runs }: Observation): string[] {
  const { settings, source } = host;
  const known = version && knownVersion(formatMinor(version));
  if (known && isSupportedVersion(known))
    return judgeSettings(settings, known, source)
      .findings.filter(({ severity }) => severity === 'fatal')
      .map(({ message, hint }) => (hint ? `${message}: ${hint}` : message));
  // The flags of this version are not recorded, but etcd has named the unknown one in its log.
  const [, rejected = ''] =
    /^flag provided but not defined: -([\w.-]+)/.exec(runs.at(-1)?.lastError ?? '') ?? [];
  return [
    ...launchErrorsOf(settings),
    ...(settings.flags.has(rejected) ? [`etcd has no flag --${rejected}`] : []),
  ];
}

export const checkSettings: LocalCheck = (seen) => {
  const { host } = seen;
  const proof = [...(host.configFaults ?? [])];
  // k3s and RKE2 write the settings of etcd again at their next start.
  if (lacksSettings(host)) return { proof };
  const readOnly = (['data-dir', 'wal-dir'] as const).filter((name) => {
    const path = settingText(host.settings, name);
    return path !== '' && mountOf(host.view, path)?.isReadOnly;
  });
  proof.push(
    ...listSettingErrors(seen),
    ...unmountedPaths(host, ['cert-file', 'key-file', 'peer-cert-file', 'peer-key-file']),
    ...readOnly.map((name) => `--${name} is on a mount with readOnly`),
  );
  return { proof };
};

export const checkForcedCluster: LocalCheck = ({ host: { settings }, data, isRunning }) => {
  if (!isSwitchedOn(settings, 'force-new-cluster')) return undefined;
  const { origin } = settings.values.get('force-new-cluster')!;
  const isHarmless = isRunning && data.schema?.members.length === 1;
  return { proof: [`with ${origin}, every start removes all other members`], level: warningIf(isHarmless) };
};

export const checkClientUrls: LocalCheck = ({ machine, host, own }) =>
  machine?.deadClientUrls.length && own.status?.reads
    ? {
        proof: [
          `kube-apiserver.yaml has ${machine.deadClientUrls.join(', ')} in --etcd-servers`,
          `etcd listens on ${settingText(host.settings, 'listen-client-urls')}`,
        ],
      }
    : undefined;

export const checkUnloadedSettings: LocalCheck = ({ editedHost, host }) =>
  editedHost && {
    proof: [editedHost, host].map(
      (one) =>
        `${one.source} has the data directory ${dataDirOf(one)}, and listens on ${settingText(one.settings, 'listen-peer-urls')}`,
    ),
  };
