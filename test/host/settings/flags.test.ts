import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  isServeFlag,
  OWN_FLAGS,
  SERVE_FLAG_NAMES,
  SERVE_FLAGS,
  type ServeFlag,
  variableOf,
} from '../../../src/host/settings/flags.ts';
import { GOLDEN_VARIABLE } from '../../support/golden.ts';
import { projectRoot } from '../../support/project.ts';

test('an alias refers to a flag of the same kind that is not an alias', () => {
  for (const name of SERVE_FLAG_NAMES) {
    const { kind, treatment } = SERVE_FLAGS[name];
    if (treatment.kind !== 'alias') continue;
    assert.ok(isServeFlag(treatment.of), name);
    const target = SERVE_FLAGS[treatment.of];
    assert.equal(target.kind, kind, name);
    assert.ok(['used', 'idle', 'refused'].includes(target.treatment.kind), name);
  }
});

test('every flag has a description, and help shows only supported flags', () => {
  for (const name of SERVE_FLAG_NAMES) {
    const { treatment, text, isHidden } = SERVE_FLAGS[name];
    assert.ok(text.length > 10, name);
    assert.equal(isHidden ?? false, treatment.kind !== 'used', name);
  }
});

test('derives the variable name from the flag', () => {
  assert.equal(variableOf('listen-client-urls'), 'ETCD_LISTEN_CLIENT_URLS');
});

const PAGE = join(projectRoot(), 'docs/reference/serve-flags.md');

const cell = (text: string): string => text.replaceAll('|', String.raw`\|`);

/** Returns the contents of `docs/reference/serve-flags.md`. */
function page(): string {
  const rows = (
    kind: string,
    columns: (name: ServeFlag) => string[],
    isListed: (name: ServeFlag) => boolean = () => true,
  ): string =>
    SERVE_FLAG_NAMES.filter((name) => SERVE_FLAGS[name].treatment.kind === kind && isListed(name))
      .map((name) => `| ${columns(name).map(cell).join(' | ')} |`)
      .join('\n');
  const described = (name: ServeFlag): string[] => {
    const { default: value, text } = SERVE_FLAGS[name];
    return [`\`--${name}\``, value === undefined ? '' : `\`${value}\``, text];
  };
  const reason = (name: ServeFlag): string[] => [`\`--${name}\``, SERVE_FLAGS[name].text];
  const table = (isListed: (name: ServeFlag) => boolean): string =>
    `| flag | default | description |\n|---|---|---|\n${rows('used', described, isListed)}`;
  return `# Flags of \`etcdkit serve\`

\`\`\`sh
etcdkit serve --max-wals 10
ETCD_MAX_WALS=10 etcdkit serve
etcdkit serve --config-file etcd.yml    # contains max-wals: 10
\`\`\`

The three commands are equivalent. \`serve\` has the flags of etcd, and the defaults of etcd 3.6. As in etcd, a configuration file
replaces all other flags and environment variables. With \`--snapshot\`, the default of \`--listen-client-urls\` is a
[private socket](../guides/serve.md#serve-a-backup).

Each flag of etcd is [supported](#supported-flags), [ignored](#ignored-flags), [rejected](#rejected-flags) or
[deprecated](#deprecated-flags).

## Flags that only etcdkit has

These flags are read only from the command line.

${table((name) => OWN_FLAGS.includes(name))}

## Supported flags

${table((name) => !OWN_FLAGS.includes(name))}

## Ignored flags

The server accepts these flags, but they have no effect. It logs a message if one is set.

| flag | reason |
|---|---|
${rows('idle', reason)}

## Rejected flags

The server does not start if one of these flags enables its feature. A value that disables the feature is accepted, as
in \`--enable-pprof=false\`.

In a configuration file, \`enable-pprof: true\` only logs a warning, because etcd's sample file contains that line.

| flag | reason |
|---|---|
${rows('refused', reason)}

## Deprecated flags

Each flag in this table logs a deprecation warning, even if etcd 3.6 logs none for it. \`--max-snapshots\` and
\`--v2-deprecation\` also log a warning. \`--v2-deprecation=not-yet\` is rejected.

With \`--emulate 3.5\`, the server logs no deprecation warnings and accepts \`not-yet\`.

| flag | replacement |
|---|---|
${rows('alias', reason)}
${rows('gate', reason)}
`;
}

test('docs/reference/serve-flags.md is up to date', () => {
  if (process.env[GOLDEN_VARIABLE] === 'write') writeFileSync(PAGE, page());
  assert.equal(readFileSync(PAGE, 'utf8'), page());
});
