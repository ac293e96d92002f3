// Tests `--encryption-config` on the Kubernetes fixture. test/golden/k8s/encryption.txt has the output of each command.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runCommand } from '../support/command.ts';
import { kubernetesDatabase } from '../support/kubernetes.ts';
import { scratch } from '../support/scratch.ts';

const SECRET = Buffer.from('fixture-only-32-byte-aescbc-key!').toString('base64');
const KEY = '/registry/secrets/default/vault-token';
const TOKEN = 'aHZzLmY4MWI5NGZlMmQ3MWQ3NmI1ZGZmMzM1Mg==';

const configWith = (key: string): string =>
  `resources:\n- providers:\n  - aescbc:\n      keys:\n      - ${key}\n`;

test('decrypts for k8s, kv history and diff, and never prints a key', async (t) => {
  const folder = scratch(t);
  const [database, config] = [kubernetesDatabase('k8s-small'), join(folder, 'keys.yaml')];
  const run = async (command: string[], text: string): Promise<string> => {
    writeFileSync(config, text);
    const argv = [...command, '--encryption-config', config, '--log-level', 'debug'];
    const { stdout, stderr } = await runCommand(argv);
    const output = stdout + stderr;
    for (const part of [SECRET.slice(4, 16), 'fixture-only', 'unexpected'])
      assert.ok(!output.includes(part), output);
    return output;
  };
  const get = ['k8s', 'get', database, 'secret', 'vault-token'];
  const commands = [
    get,
    ['k8s', 'get', database, 'secrets', '-w', 'jsonl'],
    ['kv', 'history', database, KEY, '--diff'],
    ['diff', `${database}@200`, database, '--values', '--under', KEY],
  ];
  for (const command of commands) {
    assert.ok((await run(command, configWith(`{name: key1, secret: ${SECRET}}`))).includes(TOKEN));
    assert.match(
      await run(command, configWith(`{name: key1, secret: ${SECRET.slice(4)}}`)),
      /does not decrypt/,
    );
  }
  const malformed = [
    configWith(`{name: key1, secret: "${SECRET}`),
    configWith(`{name: key1, secret: *${SECRET}}`),
    configWith(`{name: key1, secret: !${SECRET.slice(0, 20)} x}`),
    configWith(`{name: key1, secret: [${SECRET}]}`),
    configWith(`{name: ${SECRET}, secret: key1}`),
    configWith(`{[${SECRET}]: key1}`),
    configWith(SECRET),
    `%${SECRET}\n---\na: b\n---\n${SECRET}`,
    SECRET,
    '',
  ];
  for (const text of malformed) assert.match(await run(get, text), /^(?:Error|Skipped): /m);
});
