/** Streams key events in every output format. */
import type { ShownEvent } from './events.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { ItemPrinter } from '../../ui/operation.ts';
import { writeBuffered } from '../../ui/output.ts';
import { shownText } from '../../base/text/shown-text.ts';
import { type HexOption, writeJsonKey, writeKeyFields, writeSimpleKey } from '../../ui/print/key-value.ts';
import { openList } from '../../ui/print/list.ts';
import type { Format } from '../../ui/print/printer.ts';

type Opener = (
  options: HexOption,
  call: Pick<CommandCall, 'flags' | 'style' | 'environment'>,
) => ItemPrinter<ShownEvent>;

export const EVENT_PRINTERS: Record<Format, Opener> = {
  /** Matches the output of `etcdctl watch`. */
  simple: (options) => ({
    add({ type, kv }) {
      writeBuffered(`${type}\n`);
      return writeSimpleKey(kv, options);
    },
    end: () => {},
  }),

  jsonl: () => ({
    add(event) {
      writeEvent(event);
      return writeBuffered('\n');
    },
    end: () => {},
  }),

  json: () => {
    let before = '[';
    return {
      add(event) {
        writeBuffered(before);
        before = ',\n';
        return writeEvent(event);
      },
      end: () => void writeBuffered(before === '[' ? '[]\n' : ']\n'),
    };
  },

  fields: (options) => ({
    add({ type, kv, previous }) {
      writeBuffered(`"Type" : ${type}\n`);
      if (previous) writeKeyFields(previous, options, 'Prev');
      return writeKeyFields(kv, options);
    },
    end: () => {},
  }),

  table(_, call) {
    const list = openList(call);
    return {
      add: ({ type, kv }) =>
        list.add([
          { column: 'revision', value: kv.modRevision },
          { column: 'type', value: type },
          { column: 'key', value: shownText(Buffer.from(kv.key, 'latin1')) },
          { column: 'version', value: kv.version },
          { column: 'size', value: kv.valueSize },
          { column: 'lease', value: kv.lease === 0n ? '' : kv.lease.toString(16) },
        ]),
      end: () => list.end(),
    };
  },
};

/** Writes an event with the field names of mvccpb.Event and its type as a string. */
function writeEvent({ type, kv, previous }: ShownEvent): boolean {
  writeBuffered(`{"type":"${type}","kv":`);
  writeJsonKey(kv);
  if (previous) {
    writeBuffered(',"prev_kv":');
    writeJsonKey(previous);
  }
  return writeBuffered('}');
}
