/** Prints the result of `k8s get`: tables, one object, a `List`, or the items with their storage metadata. */
import { UsageError } from '../../errors.ts';
import { AGE_COLUMN, type TableColumn } from '../../format/kube/columns/cells.ts';
import { chooseColumns } from '../../format/kube/columns/columns.ts';
import { toIndentedJson } from '../../format/kube/json.ts';
import { present } from '../../format/kube/members.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { toYaml } from '../../format/yaml.ts';
import type { CommandCall } from '../../ui/command.ts';
import { contradiction, flagText } from '../../ui/flags.ts';
import type { ItemPrinter } from '../../ui/operation.ts';
import { writeBuffered, writeError, writeOut } from '../../ui/output.ts';
import { type ListPrinter, openList, printItems } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { type ReportEntry, sizeItem } from '../../ui/report-entry.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';
import type { Catalog } from './catalog.ts';
import type { K8sGetItem, ObjectHooks, ObjectsSummary } from './get.ts';
import { Selection, type SelectionOptions } from './selection.ts';

type GetCall = CommandCall & {
  flags: Pick<SelectionOptions, 'kind' | 'name' | 'selector'> & {
    output: 'yaml' | 'json' | 'wide' | undefined;
    'show-managed-fields': boolean;
  };
};

/** One way to print the items. */
interface Form extends Partial<ObjectHooks> {
  add(item: K8sGetItem): boolean;
  end(): void;
}

/** Returns the printer for the flags. Throws `usage` before the input is opened. */
export function chooseObjectPrinter(call: GetCall): ItemPrinter<K8sGetItem, ObjectsSummary> & ObjectHooks {
  const form = chooseForm(call);
  const unknownFields = new Set<string>();
  return {
    isInventory: form.isInventory,
    begin: (selection, catalog) => form.begin?.(selection, catalog),
    add(item) {
      for (const field of item.unknownFields) unknownFields.add(field);
      return form.add(item);
    },
    end({ revision, deletions }) {
      form.end();
      writeError(describeUnknownFields([...unknownFields]));
      if (deletions) writeError(describeNothing(revision, deletions, call.flags.selector));
    },
  };
}

function chooseForm(call: GetCall): Form {
  const format = chooseFormat(call);
  const isSingle = new Selection(call.flags).single !== undefined;
  const { kind, output = isSingle && format === 'simple' ? 'yaml' : undefined } = call.flags;
  const isTable = format === 'simple' || format === 'table';
  if (output !== undefined && format !== 'simple' && !(isTable && output === 'wide'))
    throw contradiction('output', 'write-out');
  if (output === 'yaml' || output === 'json') return isSingle ? printObject(output) : printList(output);
  if (!isTable) return printItems(openList(call), () => []);
  if (call.flags['show-managed-fields'])
    throw new UsageError(
      'usage.arguments',
      `${flagText('show-managed-fields')} needs a name or ${flagText('output')} yaml`,
    );
  if (kind !== undefined) return new KindTables(call);
  if (output === 'wide') throw new UsageError('usage.arguments', `${flagText('output')} wide needs a kind`);
  const list = openList(call, { hasColumns: true });
  return { isInventory: true, add: (item) => list.add(inventoryCells(item)), end: () => list.end() };
}

/** Prints one object, after the input is known to be unchanged. A value that does not decode shows its readable parts. */
function printObject(output: 'yaml' | 'json'): Form {
  let only: JsonObject | undefined;
  return {
    add({ object, encoding, apiVersion, kind, metadata, rawFields, text, problem, stored }) {
      const parts = {
        apiVersion,
        kind,
        metadata,
        fields: rawFields.length > 0 ? rawFields : null,
        text,
        problem,
        stored,
      };
      const readable = Object.entries(parts).map(([name, value]) => [name, value ?? undefined]);
      if (encoding !== 'encrypted')
        only = (object as JsonObject | null) ?? present(Object.fromEntries(readable) as JsonObject);
      return true;
    },
    end: () => only && writeOut(output === 'json' ? toIndentedJson(only) : toYaml(only)),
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

function printList(output: 'yaml' | 'json'): Form {
  const { head, item, between, foot } = LISTS[output];
  let count = 0;
  return {
    add: ({ object }) =>
      !object || writeBuffered((count++ === 0 ? head : between) + item(object as JsonObject)),
    end: () => void writeBuffered((count === 0 ? head : '') + foot(count === 0)),
  };
}

const describeUnreadable = ({ encoding }: K8sGetItem): string =>
  encoding === 'encrypted' ? '<encrypted>' : '<unreadable>';

/** Returns the columns that objects of all kinds have. */
function inventoryCells(item: K8sGetItem): ReportEntry {
  return [
    { column: 'namespace', value: item.namespace ?? '<none>' },
    { column: 'name', value: item.name },
    { column: 'kind', value: item.kind ?? item.resource },
    { column: 'api version', value: item.apiVersion ?? describeUnreadable(item) },
    { column: 'created', value: item.createdAt ?? '<unknown>' },
    { column: 'mod revision', value: item.modRevision },
    { column: 'size', ...sizeItem(item.sizeBytes) },
  ];
}

interface KindTable {
  resource: string;
  list: ListPrinter;
  columns: readonly TableColumn[];
  hasNamespace: boolean;
  /** The text before each name, such as `deployment.apps/`. */
  namePrefix: string;
}

/** Prints a table with kubectl's columns for each resource. The objects of a resource arrive together. */
class KindTables implements Form {
  readonly #call: GetCall;
  readonly #nowMs = Date.now();
  #selection!: Selection;
  #catalog!: Catalog;
  #table: KindTable | undefined;

  constructor(call: GetCall) {
    this.#call = call;
  }

  begin(selection: Selection, catalog: Catalog): void {
    this.#selection = selection;
    this.#catalog = catalog;
  }

  add(item: K8sGetItem): boolean {
    if (this.#table?.resource !== item.resource) this.#table = this.#startTable(item.resource);
    const { list, columns, hasNamespace, namePrefix } = this.#table;
    const { object, metadata } = item;
    const cells = columns.map(({ name, isName, read }) => {
      const placeholder = isName ? item.name : describeUnreadable(item);
      const known = object ?? (metadata && name === AGE_COLUMN.name ? { metadata } : null);
      const cell = String(known ? (read(known as JsonObject, this.#nowMs) ?? '') : placeholder);
      return { column: name, value: isName ? namePrefix + cell : cell };
    });
    return list.add(hasNamespace ? [{ column: 'namespace', value: item.namespace ?? '' }, ...cells] : cells);
  }

  #startTable(resource: string): KindTable {
    this.end();
    if (this.#table) writeBuffered('\n');
    const { group, kind, isNamespaced, printerColumns } = this.#catalog.resources.get(resource)!;
    const columns = chooseColumns(resource, printerColumns);
    return {
      resource,
      list: openList(this.#call, { hasColumns: true }),
      columns: columns.filter(({ isWide }) => !isWide || this.#call.flags.output === 'wide'),
      hasNamespace: isNamespaced && this.#selection.namespace === undefined,
      namePrefix: this.#selection.isMixed ? `${qualifiedName({ group, resource: kind.toLowerCase() })}/` : '',
    };
  }

  end(): void {
    this.#table?.list.end();
  }
}
