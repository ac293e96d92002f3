/** Converts a message to the value that Go's `encoding/json` prints for its generated struct. */
import type { Field, Message } from '../../format/proto/field.ts';
import { jsonNamesOf, messageOf } from '../../format/proto/json-names.ts';
import type { ReportValue } from '../../ui/report-entry.ts';

/** Returns the fields under their schema names: bytes in base64, enums as numbers, and no zero values. */
export function goStruct<V>(of: Message<V>, value: V): Record<string, ReportValue> {
  const struct: Record<string, ReportValue> = {};
  for (const { key, field, textName } of jsonNamesOf(of).fields) {
    const part = (value as Record<string, unknown>)[key];
    if (!part || (part as { length?: number }).length === 0) continue;
    const shown = field.isRepeated
      ? (part as unknown[]).map((item) => goValue(field, item))
      : goValue(field, part);
    // Go wraps the member of a oneof in a struct field that is named after the group.
    if (field.group === undefined) struct[textName] = shown;
    else
      struct[field.group.replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase())] = {
        [textName]: shown,
      };
  }
  return struct;
}

function goValue(field: Field, part: unknown): ReportValue {
  if (field.kind === 'message') return goStruct(messageOf(field), part);
  if (!(part instanceof Uint8Array)) return part as ReportValue;
  return field.holds ? goStruct(field.holds, field.holds.decode(part)) : Buffer.from(part).toString('base64');
}
