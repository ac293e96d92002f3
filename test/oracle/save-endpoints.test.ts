// Backups fetched from real servers must match etcdctl's, pass verify, and be accepted by etcdutl.
// @needs etcd
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../src/check/verify.ts';
import { plainContext } from '../../src/context.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { fetchSnapshot } from '../../src/output/capture/fetch.ts';
import { selfSigned } from '../support/authority.ts';
import { differingRows, readDatabaseRows } from '../support/database-rows.ts';
import { scratch } from '../support/scratch.ts';
import { ask, etcdutl, freeMemberPorts, hashKv, runLoad, skipReason, succeeded } from './etcd.ts';
import { serve, startQuick } from './healthy.ts';

/** Rows that a server changes by itself: through elections, and by setting the storage version after startup. */
const GOES_ON = /^meta\/(consistent_index|term|storageVersion)$/;

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`saves the same backup of etcd ${version} as etcdctl`, { skip: skipReason(version) }, async (t) => {
    const folder = scratch(t);
    const ours = join(folder, 'ours.db');
    const theirs = join(folder, 'theirs.db');
    await serve(version, { dataDir: join(folder, 'data') }, async (server) => {
      await runLoad(server, { kind: 'mixed', seed: 7, operations: 3000 });
      const report = await fetchSnapshot({ endpoint: server.endpoint, output: ours }, plainContext());
      await ask(server, ['snapshot', 'save', theirs]);
      const { header, hash } = await hashKv(server);
      assert.equal(report.revision, header.revision);
      assert.match(report.serverVersion ?? 'none', version === '3.5' ? /^none$/ : /^3\.[67]\.0$|^none$/);
      for (const path of [ours, theirs])
        assert.equal((await hashkv(path, {}, plainContext())).hash, hash, path);
    });
    const differing = differingRows(readDatabaseRows(ours), readDatabaseRows(theirs));
    assert.deepEqual(
      differing.filter((name) => !GOES_ON.test(name)),
      [],
    );
    assert.equal((await verify(ours)).verdict, 'GOOD');
    await succeeded(etcdutl(version, ['snapshot', 'status', ours]));
    assert.deepEqual(readdirSync(folder).sort(), ['data', 'ours.db', 'theirs.db']);
  });

  test(`saves no compacted value of etcd ${version}`, { skip: skipReason(version) }, async (t) => {
    const folder = scratch(t);
    const [ours, theirs] = [join(folder, 'ours.db'), join(folder, 'theirs.db')];
    const hash = await serve(version, { dataDir: join(folder, 'data') }, async (server) => {
      await ask(server, ['put', 'secret', 'PLAINTEXT'.repeat(10_000)]);
      await ask(server, ['put', 'secret', 'ciphertext']);
      await ask(server, ['compact', '3', '--physical']);
      await ask(server, ['put', 'other', 'value']);
      await fetchSnapshot({ endpoint: server.endpoint, output: ours }, plainContext());
      await ask(server, ['snapshot', 'save', theirs]);
      return (await hashKv(server)).hash;
    });
    assert.deepEqual(
      [ours, theirs].map((path) => readFileSync(path).includes('PLAINTEXT')),
      [false, true],
    );
    const dataDir = join(folder, 'restored');
    await succeeded(etcdutl(version, ['snapshot', 'restore', ours, '--data-dir', dataDir]));
    await serve(version, { dataDir }, async (server) => assert.equal((await hashKv(server)).hash, hash));
  });

  test(
    `saves a backup of etcd ${version} with authentication as root`,
    { skip: skipReason(version) },
    async (t) => {
      const folder = scratch(t);
      await serve(version, { dataDir: join(folder, 'data'), args: ['--bcrypt-cost=4'] }, async (server) => {
        const { endpoint } = server;
        const output = join(folder, 'backup.db');
        const asked = (name: string, password: string): Promise<unknown> =>
          fetchSnapshot({ endpoint, output, user: { name, password } }, plainContext());
        // Credentials are ignored while authentication is disabled.
        await asked('nobody', '');
        rmSync(output);
        for (const line of [
          'user add root:of-all',
          'user grant-role root root',
          'user add u:own',
          'auth enable',
        ])
          await ask(server, line.split(' '));
        await assert.rejects(fetchSnapshot({ endpoint, output }, plainContext()), /user name is empty/);
        await assert.rejects(asked('root', 'wrong'), /authentication failed, invalid user ID or password/);
        await assert.rejects(asked('u', 'own'), /permission denied/);
        assert.deepEqual(readdirSync(folder), ['data']);
        await asked('root', 'of-all');
        assert.equal((await verify(output)).verdict, 'GOOD');
      });
    },
  );

  test(
    `saves a backup of etcd ${version} under TLS with a client certificate`,
    { skip: skipReason(version) },
    async (t) => {
      const folder = scratch(t);
      const identity = await selfSigned();
      const files = { cert: join(folder, 'cert.pem'), key: join(folder, 'key.pem') };
      writeFileSync(files.cert, identity.cert);
      writeFileSync(files.key, identity.key);
      const ports = await freeMemberPorts();
      const spare = await freeMemberPorts();
      const plain = `http://127.0.0.1:${ports.client}`;
      const secure = `https://127.0.0.1:${spare.client}`;
      const server = await startQuick(version, {
        dataDir: join(folder, 'data'),
        ports,
        args: [
          `--listen-client-urls=${plain},${secure}`,
          `--cert-file=${files.cert}`,
          `--key-file=${files.key}`,
          `--trusted-ca-file=${files.cert}`,
          '--client-cert-auth',
        ],
      });
      try {
        const options = { endpoint: secure, output: join(folder, 'backup.db'), caFile: files.cert };
        await assert.rejects(fetchSnapshot(options, plainContext()), { code: 'rpc.status' });
        await fetchSnapshot({ ...options, certFile: files.cert, keyFile: files.key }, plainContext());
        assert.equal((await verify(options.output)).verdict, 'GOOD');
      } finally {
        await server.kill();
      }
    },
  );
}
