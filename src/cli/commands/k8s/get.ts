/** The `k8s get` command. */
import { UsageError } from '../../../errors.ts';
import { toIndentedJson } from '../../../format/kube/json.ts';
import { toYaml } from '../../../format/kube/yaml.ts';
import { type JsonObject, stringifyJson } from '../../../format/proto/json-ids.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags, flagText } from '../../flags.ts';
import { writeError, writeOut } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { formatOf } from '../../print/printer.ts';
import { SHARED_FLAGS } from '../../shared-flags.ts';
import { describeUnknownFields } from './absent.ts';
import { objectsOptions } from './input.ts';
import { ls } from './ls.ts';

const FLAGS = {
  namespace: SHARED_FLAGS.namespace,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  output: {
    kind: 'choice',
    short: 'o',
    words: ['yaml', 'json'],
    default: 'yaml',
    text: 'Print the object in this format',
  },
  'show-managed-fields': { kind: 'boolean', text: 'Keep metadata.managedFields' },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

type GetCall = CommandCall<typeof FLAGS>;

export const get = defineCommand({
  name: 'k8s get',
  summary: 'Print one Kubernetes object, as kubectl does',
  detail:
    'Prints the object as the API server served it at that revision. An encrypted object needs --encryption-config. Without a name, lists the objects of that kind as k8s ls does.',
  operands: { usage: '<file|dir> <kind> [name]', min: 1, max: 3, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s get backup.db deploy web -n shop', 'print a deployment as YAML'],
    ['k8s get backup.db pods -A', 'list the pods of all namespaces'],
    ['k8s get backup.db secret/db-credentials -n shop -o json', 'print a secret as JSON'],
    ['k8s get backup.db cm app-config -n shop --rev 1200', 'print an object at an earlier revision'],
  ],
  run,
});

async function run(call: GetCall): Promise<ExitStatus | void> {
  const { path, kind, name } = readOperands(call.operands);
  if (name === undefined) return await list(call);
  const print = choosePrint(call);
  const damage = new DamageReport();
  const options = {
    ...objectsOptions(call, damage.sink),
    kind,
    name,
    showsManagedFields: call.flags['show-managed-fields'],
  };
  const { getObject } = await import('../../../ops/inspect/k8s/get.ts');
  const { object, unknownFields } = await getObject(path, options, await call.context());
  writeOut(print(object));
  writeError(describeUnknownFields(unknownFields));
  return damage.finish(path);
}

function list(call: GetCall): ReturnType<typeof ls.run> {
  const flag = ['output', 'show-managed-fields'].find((name) => call.given.has(name));
  if (flag === undefined) return ls.run(call);
  throw new UsageError(
    'usage.arguments',
    `${flagText(flag)} needs the name of one object: pod web, or pod/web`,
    {
      hint: 'etcdkit k8s extract writes the manifests of many objects',
    },
  );
}

/** Returns the formatter for the object. Throws `usage.format` before the input is opened. */
function choosePrint(call: GetCall): (object: JsonObject) => string {
  const format = formatOf(call);
  const isText = format === 'simple';
  if (format === 'table' || format === 'fields' || (!isText && call.given.has('output'))) {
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
  kind: string;
  name: string | undefined;
} {
  if (kind === undefined) {
    throw new UsageError('usage.arguments', 'k8s get needs an input and a kind', {
      hint: 'name the backup or data directory first: etcdkit k8s get backup.db pods',
    });
  }
  const slash = kind.indexOf('/');
  if (name !== undefined && slash !== -1) {
    throw new UsageError('usage.arguments', 'give a kind and a name: pod web, or pod/web');
  }
  if (slash === -1) return { path, kind, name };
  return { path, kind: kind.slice(0, slash), name: kind.slice(slash + 1) };
}
