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
} from '../../../src/cli/serve/flags.ts';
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

const PAGE = join(projectRoot(), 'docs', 'serve-flags.md');

const cell = (text: string): string => text.replaceAll('|', String.raw`\|`);

/** Returns the contents of `docs/serve-flags.md`. */
function page(): string {
  const rows = (kind: string, columns: (name: ServeFlag) => string[]): string =>
    SERVE_FLAG_NAMES.filter((name) => SERVE_FLAGS[name].treatment.kind === kind)
      .map((name) => `| ${columns(name).map(cell).join(' | ')} |`)
      .join('\n');
  const reason = (name: ServeFlag): string[] => [`\`--${name}\``, SERVE_FLAGS[name].text];
  return `# Flags of \`etcdkit serve\`

The flags and their defaults are those of etcd. Each flag can also be set by an environment variable
(\`ETCD_MAX_WALS\` for \`--max-wals\`) or in the YAML file of \`--config-file\`. As in etcd, a configuration file replaces
all other flags and variables.

These flags exist only in etcdkit and are read only from the command line: ${OWN_FLAGS.map((name) => `\`--${name}\``).join(', ')}.

## Supported flags

| flag | default | description |
|---|---|---|
${rows('used', (name) => {
  const { default: value, text } = SERVE_FLAGS[name];
  return [`\`--${name}\``, value === undefined ? '' : `\`${value}\``, text];
})}

## Accepted without effect

These flags have no effect on a single member. The server logs a message when one is set.

| flag | reason |
|---|---|
${rows('idle', reason)}

## Refused

These flags are rejected unless their value changes nothing, as in \`--enable-pprof=false\`. In a configuration file,
\`enable-pprof: true\` only logs a warning, because etcd's sample file has it.

| flag | reason |
|---|---|
${rows('refused', reason)}

## Old names

Each old name logs etcd's deprecation warning, also the few for which etcd 3.6 logs none. \`--max-snapshots\` and
\`--v2-deprecation\` log one too, and \`--v2-deprecation=not-yet\` is rejected. With \`--emulate 3.5\` there are no such
warnings, and \`not-yet\` is accepted.

| flag | replacement |
|---|---|
${rows('alias', reason)}
${rows('gate', reason)}
`;
}

test('docs/serve-flags.md is up to date', () => {
  if (process.env[GOLDEN_VARIABLE] === 'write') writeFileSync(PAGE, page());
  assert.equal(readFileSync(PAGE, 'utf8'), page());
});
