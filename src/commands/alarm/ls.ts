/** `alarm ls`: lists the alarms that a database holds. */
import type { Context } from '../../context.ts';
import { formatId } from '../../format/ids.ts';
import { ALARM_NAMES } from '../../format/proto/rpcpb.ts';
import type { WithItems } from '../../ui/operation.ts';
import { readSchema } from '../../inspect/schema.ts';
import type { SchemaOptions } from '../../ui/state-options.ts';

/** An active alarm. */
export interface AlarmLsItem {
  /** Id of the member that raised it. */
  memberId: string;
  /** `NOSPACE`, `CORRUPT`, or the number of an unknown type. */
  alarm: string;
}

export async function alarmLs(
  path: string,
  options: WithItems<SchemaOptions, AlarmLsItem>,
  context: Context,
): Promise<void> {
  const { state } = await readSchema(path, options, context);
  for (const { memberId, alarm } of state.alarms) {
    const item = { memberId: formatId(memberId), alarm: ALARM_NAMES[alarm] ?? String(alarm) };
    if (!(await options.onItem(item))) return;
  }
}
