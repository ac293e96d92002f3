/** The settings with which a host joins its cluster as a new member. */
import type { SettingChanges } from '../edit.ts';
import { variableOf } from '../settings/flags.ts';
import type { ClusterModel } from './model.ts';

/** Returns the settings with which this host joins the other members. */
export function joinSettingsOf({ facts: { settings }, members, entry }: ClusterModel): SettingChanges {
  const others = members.filter((one) => one !== entry);
  const names = [settings.name, ...others.map(({ name }) => name)];
  // A cluster allows equal names, but etcd reads them in this list as one member.
  const isUsable = (name: string): boolean =>
    /^[\w.-]+$/.test(name) && names.indexOf(name) === names.lastIndexOf(name);
  const listed = [
    ...others.flatMap(({ id, name, peerUrls }) =>
      peerUrls.map((url) => `${isUsable(name) ? name : id}=${url}`),
    ),
    ...settings.peerUrls.map((url) => `${settings.name}=${url}`),
  ];
  return new Map([
    ['initial-cluster-state', 'existing'],
    ['initial-cluster', listed.sort().join()],
    ['initial-advertise-peer-urls', settings.peerUrls.join()],
  ]);
}

/** Returns the assignments that the settings lack for that, such as `ETCD_INITIAL_CLUSTER_STATE=existing`. */
export function listMissingJoinSettings(model: ClusterModel): string[] {
  const { initialClusterState, initialUrls } = model.facts.settings;
  const wanted = joinSettingsOf(model);
  const urls = wanted
    .get('initial-cluster')!
    .split(',')
    .map((entry) => entry.slice(entry.indexOf('=') + 1));
  const isSet = {
    'initial-cluster-state': initialClusterState === 'existing',
    'initial-cluster': urls.sort().join() === initialUrls.toSorted().join(),
  };
  const names = Object.keys(isSet) as Array<keyof typeof isSet>;
  return names.flatMap((name) => (isSet[name] ? [] : `${variableOf(name)}=${wanted.get(name)}`));
}
