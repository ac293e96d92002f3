/**
 * Builds the templates that give reverted or restored fields back to their managers, and leave all other fields with theirs.
 *
 * A fixed patch cannot do that: `managedFields` is a list whose order and content may have changed since the backup. So
 * `kubectl get -o go-template-file` turns the live list into a JSON Patch.
 */
import { toPathStep } from '../../format/kube/json-patch.ts';
import { membersOf, textAt } from '../../format/kube/members.ts';
import { type JsonObject, type JsonValue, stringifyJson } from '../../format/proto/json-ids.ts';

/** The field manager under which the first patch sets the fields back. */
export const REVERT_MANAGER = 'etcdkit-revert';

/** The field manager under which extracted manifests are applied. */
export const EXTRACT_MANAGER = 'etcdkit-extract';

const LIST = '/metadata/managedFields';

/**
 * Returns the template for an applied manifest. Its patch drops the entry of the apply. If the apply has created the
 * object, the patch also adds each stored entry whose manager has not written since.
 */
export function createExtractTemplate(stored: readonly JsonObject[]): string {
  const drop = dropEntry(EXTRACT_MANAGER, { operation: '"{{.operation}}"', apiVersion: '"{{.apiVersion}}"' });
  return `[{"op":"test","path":"/metadata/uid","value":"{{.metadata.uid}}"}
{{range .metadata.managedFields}}{{if eq (or .manager "") ${toLiteral(EXTRACT_MANAGER)}}}
{{if ${IS_CREATOR}}}
${stored.flatMap((entry) => appendUnlessLive(entry, [])).join('\n')}
{{end}}
${drop}
{{end}}{{end}}]
`;
}

/** The API server dates the entry before it creates the object. The entry of an apply that changes nothing has no time. */
const IS_CREATOR = 'le (or .time "never") $.metadata.creationTimestamp';

/** The API server keeps the later of two entries with one identity. It then drops an entry without fields. */
const dropEntry = (
  manager: string,
  { operation, apiVersion }: { operation: string; apiVersion: string },
): string =>
  `,{"op":"add","path":"${LIST}/-","value":{"manager":"${manager}","operation":${operation},"apiVersion":${apiVersion},"fieldsType":"FieldsV1","fieldsV1":{}}}`;

/**
 * Returns the template for a revert. The patch adds each reverted field to the entry of its old manager, and drops the
 * entry of the revert. `entries` are the old entries of `managedFields`, each with only its reverted fields.
 */
export function createRevertTemplate(object: JsonObject, entries: readonly JsonObject[]): string {
  const uid = toText(textAt(object, 'metadata.uid'));
  const lines = [
    `[{"op":"test","path":"/metadata/uid","value":${uid}}`,
    ...entries.flatMap(giveBack),
    `${dropEntry(REVERT_MANAGER, { operation: '"Update"', apiVersion: toText(object['apiVersion']) })}]`,
  ];
  return `${lines.join('\n')}\n`;
}

/** Adds the fields to the live entry of the manager. If there is none, it appends the old entry. */
function giveBack(entry: JsonObject): string[] {
  const tests = ['manager', 'operation'].map(
    (name) => `,{"op":"test","path":"${LIST}/{{$index}}/${name}","value":${toText(textAt(entry, name))}}`,
  );
  return appendUnlessLive(entry, [
    ...tests,
    `{{$path := print "${LIST}/" $index "/fieldsV1"}}{{with .fieldsV1}}`,
    addMissing(entry['fieldsV1']),
    '{{end}}',
  ]);
}

/** Appends an old entry. If a live one has its identity, `whenLive` runs on that instead. */
function appendUnlessLive(entry: JsonObject, whenLive: readonly string[]): string[] {
  // The version is part of the identity of an update, but not of an apply.
  const identity = ['manager', 'operation', 'subresource'];
  if (entry['operation'] !== 'Apply') identity.push('apiVersion');
  const matches = identity.map((name) => `(eq (or .${name} "") ${toLiteral(textAt(entry, name))})`);
  return [
    '{{$isLive := false}}{{range $index, $entry := $.metadata.managedFields -}}',
    `{{if and ${matches.join(' ')}}}{{$isLive = true}}`,
    ...whenLive,
    `{{end}}{{end}}{{if not $isLive}}${append(entry)}{{end}}`,
  ];
}

/** Adds those parts of a set of fields that the live set at `$path` lacks. */
function addMissing(fields: JsonValue | undefined): string {
  const parts = Object.entries(membersOf(fields)).map(([part, inner]) => {
    const step = toLiteral(stringifyJson(toPathStep(part)).slice(1, -1));
    const add = `,{"op":"add","path":"{{print $path ${step}}}","value":${toText(inner)}}`;
    const descend = `{{$path := print $path ${step}}}${addMissing(inner)}`;
    return `{{with index . ${toLiteral(part)}}}${descend}{{else}}${add}{{end}}`;
  });
  return parts.join('\n');
}

const append = (entry: JsonObject): string => `,{"op":"add","path":"${LIST}/-","value":${toText(entry)}}`;

/** Returns JSON in which no action begins. Two opening braces can meet only within a string. */
const toText = (value: JsonValue | undefined): string =>
  stringifyJson(value ?? null).replaceAll(/\{(?=\{)/g, String.raw`\u007b`);

/** Returns a string of Go, which has all the escapes that JSON writes. */
const toLiteral = (text: string): string => JSON.stringify(text.toWellFormed());
