// Exports, copies and rolls back prefixes of seeded states. Real etcd writes each state, and is the judge of each result.
// @needs etcd
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../src/client/client.ts';
import { grantLease, prefixRange } from '../../src/client/kv.ts';
import { edit, kvRestore } from '../../src/index.ts';
import * as fc from '../support/fast-check.ts';
import { commandsIn } from '../support/pages.ts';
import { runPrinted } from '../support/printed-command.ts';
import { scratch } from '../support/scratch.ts';
import { HANG_MS } from '../support/tier.ts';
import { ask, type EtcdServer, getAll, skipReason, snapshotSave } from './etcd.ts';
import { startQuick } from './healthy.ts';

/** Keys and values in `latin1`. */
type Pairs = Map<string, string>;

const toBytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const toLatin1 = (text: string): string => Buffer.from(text).toString('latin1');
const textOf = (units: string[], minLength: number) =>
  fc.string({ unit: fc.constantFrom(...units), minLength, maxLength: 3 });

const PREFIX = textOf(['a', '/', '\0', '\n', '\x7f', 'é', '\u{10ffff}'], 1);
/** Selects the source prefix, the target prefix or none, and appends any bytes. */
const KEYS = fc.array(fc.tuple(fc.nat(2), textOf(['a', 'b', '/', '\0', '\xc3', '\xff'], 0)), {
  maxLength: 40,
  size: 'max',
});
const CASE = fc.record({
  from: PREFIX,
  to: fc.option(PREFIX, { nil: undefined, freq: 2 }),
  stored: KEYS,
  live: KEYS,
  usesPart: fc.boolean(),
});

async function readPairs(server: EtcdServer): Promise<Pairs> {
  const { kvs } = await getAll(server);
  return new Map(kvs.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')]));
}

for (const version of ['3.6', '3.7'] as const)
  test(
    `etcd ${version} has exactly the keys of the file under the target`,
    { skip: skipReason(version) },
    async (t) => {
      const server = await startQuick(version, { dataDir: join(scratch(t), 'data') });
      const client = new Client({ endpoints: [server.endpoint] });
      t.after(() => client.close().finally(() => server.kill()));
      let count = 0;
      const write = (key: string, lease = 0n): Promise<unknown> =>
        client.call('Put', { key: toBytes(key), value: toBytes(`<value ${++count}>`), lease });

      const property = fc.asyncProperty(CASE, async ({ from, to, stored, live, usesPart }) => {
        const [source, target] = [from, to ?? from].map(toLatin1) as [string, string];
        const fill = async (keys: typeof stored): Promise<void> => {
          for (const [head, tail] of keys) await write([source, target, 'b'][head] + tail);
        };
        await client.call('DeleteRange', prefixRange(''));
        await fill([[0, 'a'], ...stored]);
        const name = join(scratch(t), 'backup');
        await snapshotSave(server, `${name}.db`);
        const saved = await readPairs(server);
        const wanted = [...saved].filter(([key]) => key.startsWith(source));
        await edit(`${name}.db`, { keepPrefix: from, output: `${name}-part.db` });
        const values = readFileSync(`${name}-part.db`, 'latin1').match(/<value \d+>/g)!;
        assert.deepEqual(new Set(values), new Set(wanted.map(([, value]) => value)));

        await fill(live);
        await write(`${target}leased`, await grantLease(client, 3600));
        const input = usesPart ? `${name}-part.db` : `${name}.db`;
        const options = {
          prefix: true,
          toPrefix: to,
          deleteExtra: true,
          endpoints: [server.endpoint],
          dialTimeout: HANG_MS,
          record: `${name}.jsonl`,
        };
        const { previewRev } = await kvRestore(input, from, { ...options, dryRun: true });
        await write(`${target}concurrent`);
        const spared = [...(await readPairs(server))].filter(
          ([key]) => !key.startsWith(target) || /leased$|concurrent$/.test(key),
        );
        const { missedKeys } = await kvRestore(input, from, { ...options, previewRev: previewRev! });
        assert.deepEqual(
          missedKeys.map(({ key }) => key),
          [`${to ?? from}concurrent`],
        );
        const copies = wanted.map(([key, value]) => [target + key.slice(source.length), value] as const);
        assert.deepEqual(await readPairs(server), new Map([...spared, ...copies]));
      });
      await fc.assert(property, { numRuns: 10 });
    },
  );

test(
  'the commands of the guide roll back, export and copy a prefix',
  { skip: skipReason('3.6') },
  async (t) => {
    const folder = scratch(t);
    const server = await startQuick('3.6', { dataDir: join(folder, 'data') });
    t.after(() => server.kill());
    const run = (command: string): string =>
      runPrinted(
        command.replace('127.0.0.1:2379', server.endpoint).replace('staging:2379', server.endpoint),
        folder,
      );
    await ask(server, ['put', 'routes/shop', 'good']);
    await snapshotSave(server, join(folder, 'backup.db'));
    for (const key of ['routes/shop', 'routes/*', 'other']) await ask(server, ['put', key, 'bad']);
    run(/etcdkit kv restore .*/.exec(run(commandsIn('rollBackPrefix')[0]!))![0]);
    for (const command of commandsIn('copyPrefix')) run(command);
    const pairs = { 'copy/routes/shop': 'good', other: 'bad', 'routes/shop': 'good' };
    assert.deepEqual(Object.fromEntries(await readPairs(server)), pairs);
  },
);
