/** The alarms of a cluster, and the members that they name. An alarm stays after the removal of its member. */
import type { MemberStatus } from './facts.ts';
import { type ClusterModel, nameOfMember, statusesOf } from './model.ts';

type AlarmType = MemberStatus['alarms'][number]['type'];

/** Returns the id of each member that has an alarm of this type. It is undefined if the alarm names none. */
function listAlarmed(model: ClusterModel, wanted: AlarmType): Array<string | undefined> {
  const alarms = model.facts.isRunning ? statusesOf(model).flatMap((status) => status.alarms) : [];
  return [...new Set(alarms.filter(({ type }) => type === wanted).map(({ memberId }) => memberId))];
}

export const hasAlarm = (model: ClusterModel, type: AlarmType): boolean =>
  listAlarmed(model, type).length > 0;

/** Returns whether the alarm CORRUPT names only members that the cluster has removed. */
export function isAlarmOfRemoved(model: ClusterModel): boolean {
  const ids = listAlarmed(model, 'corrupt');
  const isRemoved = (id: string | undefined): boolean =>
    id !== undefined && model.members.every((member) => member.id !== id);
  return ids.length > 0 && model.members.length > 0 && ids.every(isRemoved);
}

/** Returns a line for each member that the alarm names. */
export function describeAlarmed(model: ClusterModel, type: AlarmType): string[] {
  return listAlarmed(model, type).flatMap((id) => {
    if (id === undefined) return [];
    const member = model.members.find((one) => one.id === id);
    return `the alarm names ${member ? nameOfMember(member) : `the member ${id}, which was removed`}`;
  });
}
