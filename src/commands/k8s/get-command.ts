/** The `k8s get` command. */
import { UsageError } from '../../errors.ts';
import { toIndentedJson } from '../../format/kube/json.ts';
import { toYaml } from '../../format/yaml.ts';
import { type JsonObject, stringifyJson } from '../../format/proto/json-ids.ts';
import { K8S_GET_FLAGS } from './get-options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeBuffered, writeError, writeNotice, writeOut } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openList } from '../../ui/print/list.ts';
import { formatOf } from '../../ui/print/printer.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';
import { describeRow } from './get-print.ts';
import { objectsOptions } from './flags.ts';

const FLAGS = {
  output: {
    kind: 'choice',
    short: 'o',
    words: ['yaml', 'json'],
    default: 'yaml',
    text: 'Print the objects in this format',
  },
  ...K8S_GET_FLAGS,
} as const satisfies Flags;

type GetCall = CommandCall<typeof FLAGS>;

export const get = defineCommand({
  name: 'k8s get',
  summary: 'List or print Kubernetes objects, as kubectl does',
  detail:
    'KIND is written as for kubectl: pods, po, deploy, pods,svc, widgets.example.com, all. Without a name, lists the objects of that kind or of every kind, or with --output prints them as a List. With a name, prints the object as the API server served it at that revision. An encrypted object needs --encryption-config. For deleted objects, reports when they were deleted and the last revision that has them.',
  operands: { usage: '<file|dir> [kind] [name]', min: 1, max: 3, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s get backup.db', 'list all objects'],
    ['k8s get backup.db deploy web -n shop', 'print a deployment as YAML'],
    ['k8s get backup.db pods -A', 'list the pods of all namespaces'],
    ['k8s get backup.db pods -n shop -l app=web -o yaml', 'print the pods with a label'],
    ['k8s get backup.db secret/db-credentials -n shop -o json', 'print a secret as JSON'],
    ['k8s get backup.db cm app-config -n shop --rev 1200', 'print an object at an earlier revision'],
  ],
  run,
});

async function run(call: GetCall): Promise<ExitStatus | void> {
  const { path, kind, name } = readOperands(call.operands);
  if (kind === undefined || name === undefined)
    return await (call.given.has('output') ? printList(call) : printRows(call));
  const print = choosePrint(call);
  const damage = new DamageReport();
  const options = {
    ...objectsOptions(call, damage.sink, { notice: writeNotice }),
    kind,
    name,
    showsManagedFields: call.flags['show-managed-fields'],
  };
  const { getObject } = await import('./get.ts');
  const { object, unknownFields } = await getObject(path, options, await call.context());
  writeOut(print(object));
  writeError(describeUnknownFields(unknownFields));
  return damage.finish(path);
}

/** How a `List` of Kubernetes surrounds its items. An item is formatted on its own, so that memory stays constant. */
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

/** Prints one row for each object. */
async function printRows(call: GetCall): Promise<ExitStatus> {
  if (call.flags['show-managed-fields'])
    throw new UsageError(
      'usage.arguments',
      `${flagText('show-managed-fields')} needs a name or ${flagText('output')}`,
    );
  const list = openList(call, { hasColumns: true });
  const [path = '', kind] = call.operands;
  const damage = new DamageReport();
  const options = { ...objectsOptions(call, damage.sink, { notice: writeNotice }), kind };
  const { listObjects } = await import('./list.ts');
  const seen = await listObjects(path, options, await call.context(), (row) => list.add(describeRow(row)));
  list.end();
  if (seen.count === 0) writeError(describeNothing(seen, path, options));
  return damage.finish(path);
}

/** Prints the objects as a `List`. */
async function printList(call: GetCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  choosePrint(call);
  const [path = '', kind] = operands;
  const { head, item, between, foot } = LISTS[flags.output];
  const damage = new DamageReport();
  const options = {
    ...objectsOptions(call, damage.sink, { notice: writeNotice }),
    kind,
    showsManagedFields: flags['show-managed-fields'],
  };
  const unknown = new Set<string>();
  let count = 0;
  const { eachServedObject } = await import('./get.ts');
  await eachServedObject(path, options, await call.context(), ({ object, unknownFields }) => {
    for (const field of unknownFields) unknown.add(field);
    return writeBuffered((count++ === 0 ? head : between) + item(object));
  });
  writeBuffered((count === 0 ? head : '') + foot(count === 0));
  writeError(describeUnknownFields([...unknown]));
  return damage.finish(path);
}

/** Returns the formatter for the object. Throws `usage.format` before the input is opened. */
function choosePrint(call: GetCall): (object: JsonObject) => string {
  const format = formatOf(call);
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

/** Parses the operands. The object can be given as two words (`pod web`) or as one (`pod/web`). */
function readOperands([path = '', kind, name]: readonly string[]): {
  path: string;
  kind: string | undefined;
  name: string | undefined;
} {
  if (kind === undefined) return { path, kind, name };
  const slash = kind.indexOf('/');
  if (name !== undefined && slash !== -1) {
    throw new UsageError('usage.arguments', 'give a kind and a name: pod web, or pod/web');
  }
  if (slash === -1) return { path, kind, name };
  return { path, kind: kind.slice(0, slash), name: kind.slice(slash + 1) };
}
