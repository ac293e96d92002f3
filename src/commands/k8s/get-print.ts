/** Prints the result of `k8s get`: one object, a `List`, or a row for each object. */
import { UsageError } from '../../errors.ts';
import { toIndentedJson } from '../../format/kube/json.ts';
import { type JsonObject, stringifyJson } from '../../format/proto/json-ids.ts';
import { toYaml } from '../../format/yaml.ts';
import type { CommandCall } from '../../ui/command.ts';
import { flagText } from '../../ui/flags.ts';
import type { ItemPrinter } from '../../ui/operation.ts';
import { writeBuffered, writeError, writeOut } from '../../ui/output.ts';
import { openList, printItems } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { type ReportEntry, sizeItem } from '../../ui/report-entry.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';
import type { FoundObject, K8sGetItem, ObjectHooks, ObjectsSummary } from './get.ts';

type GetCall = CommandCall & { flags: { output: 'yaml' | 'json' } };
type ObjectPrinter = ItemPrinter<FoundObject, ObjectsSummary> & ObjectHooks;

/** Prints one object, after the input is known to be unchanged. */
export function printObject(call: GetCall): ObjectPrinter {
  const print = choosePrint(call);
  let only: FoundObject;
  const add = (found: FoundObject): boolean => {
    only = found;
    return true;
  };
  return {
    add,
    addUndecoded: add,
    end() {
      writeOut(print(only.object));
      writeError(describeUnknownFields(only.unknownFields));
    },
  };
}

/** The text around the items of a Kubernetes `List`. An item is formatted on its own, so that memory stays constant. */
const LISTS = {
  yaml: {
    head: 'apiVersion: v1\nitems:',
    item: (object: JsonObject) =>
      `\n- ${toYaml(object)
        .slice(0, -1)
        .replaceAll(/\n(?=.)/g, '\n  ')}`,
    between: '',
    foot: (isEmpty: boolean) => `${isEmpty ? ' []' : ''}\nkind: List\n`,
  },
  json: {
    head: '{\n    "apiVersion": "v1",\n    "items": [',
    item: (object: JsonObject) => `\n${toIndentedJson(object).trimEnd().replaceAll(/^/gm, ' '.repeat(8))}`,
    between: ',',
    foot: (isEmpty: boolean) => `${isEmpty ? '' : '\n    '}],\n    "kind": "List"\n}\n`,
  },
};

/** Prints the objects as a `List`. */
export function printList(call: GetCall): ObjectPrinter {
  choosePrint(call);
  const { head, item, between, foot } = LISTS[call.flags.output];
  const unknown = new Set<string>();
  let count = 0;
  return {
    add({ object, unknownFields }) {
      for (const field of unknownFields) unknown.add(field);
      return writeBuffered((count++ === 0 ? head : between) + item(object));
    },
    end() {
      writeBuffered((count === 0 ? head : '') + foot(count === 0));
      writeError(describeUnknownFields([...unknown]));
    },
  };
}

/** Returns the formatter for the object. Throws `usage.format` before the input is opened. */
function choosePrint(call: GetCall): (object: JsonObject) => string {
  const format = chooseFormat(call);
  const isText = format === 'simple';
  if (
    format === 'table' ||
    format === 'fields' ||
    (!isText && call.given.has('output') && call.flags.output !== 'json')
  ) {
    throw new UsageError('usage.format', `print an object with ${flagText('output')} yaml or json`, {
      hint: `${flagText('write-out')} json prints it on one line`,
    });
  }
  if (!isText) return (object) => `${stringifyJson(object)}\n`;
  return call.flags.output === 'json' ? toIndentedJson : toYaml;
}

/** Prints one row for each object. `selection` is repeated in the message for an empty list. */
export function printRows(
  call: CommandCall,
  selection: Parameters<typeof describeNothing>[2],
): ObjectPrinter {
  const list = printItems(openList(call, { hasColumns: true }), listCells);
  return {
    add: () => true,
    addRow: (row) => list.add(row),
    end(summary) {
      list.end();
      if (summary.objectCount === 0) writeError(describeNothing(summary, call.operands[0]!, selection));
    },
  };
}

function listCells(row: K8sGetItem): ReportEntry {
  const { encoding, provider, keyName } = row;
  const placeholder =
    encoding === 'encrypted' && provider !== null ? `<${provider} ${keyName}>` : `<${encoding}>`;
  return [
    { column: 'namespace', value: row.namespace ?? '<none>' },
    { column: 'name', value: row.name },
    { column: 'kind', value: row.kind },
    { column: 'api version', value: row.apiVersion ?? placeholder },
    { column: 'created', value: row.createdAt ?? '<unknown>' },
    { column: 'mod revision', value: row.modRevision },
    { column: 'size', ...sizeItem(row.sizeBytes) },
  ];
}
