import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { ownCommand } from '../../../src/base/work/program.ts';
import * as library from '../../../src/index.ts';
import { plainContext } from '../../../src/context.ts';
import { drill } from '../../../src/commands/drill/drill.ts';
import { buildDatabase, put, sealed } from '../../store/database-builder.ts';
import { changeValue, writeBackup } from '../../support/backup-series.ts';
import { fixture } from '../../support/fixtures.ts';
import { writeFiles } from '../../support/layouts.ts';
import { runCommand } from '../../support/command.ts';
import { aescbc, encryptionConfig, FIXTURE_CONFIG, IDENTITY_PROVIDER } from '../../support/encryption.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { scratch } from '../../support/scratch.ts';

const context = plainContext();
const BACKUP = fixture('snap/snap-3.6.db');

function scriptOf(t: TestContext, body: string): string {
  const path = join(scratch(t), 'etcd');
  writeFileSync(path, `#!/bin/sh\n${body}\n`);
  chmodSync(path, 0o755);
  return path;
}

test('reads the keys of a large backup in several ranges, and hashes each once', async (t) => {
  const path = join(scratch(t), 'a.db');
  const hash = createHash('sha256');
  const records = Array.from({ length: 60 }, (_, i) => {
    const [key, main] = [`key-${100 + i}`, i + 2];
    const value = String(i % 10).repeat(i % 3 === 0 ? 600_000 : i);
    hash.update(`${key.length},${value.length},${main},${main},1,0;${key}${value}`);
    return put(main, key, { value });
  });
  writeFileSync(path, sealed(buildDatabase({ records })));
  const { keyCount, keysSha256 } = await drill(path, {}, context);
  assert.deepEqual([keyCount, keysSha256], [60, hash.digest('hex')]);
});

test('fails if the server returns another value', async (t) => {
  const path = join(scratch(t), 'a.db');
  writeBackup(path, { revision: 3, ageHours: 0 });
  const change = `sed -i s/payload/changed/ "\${2#*=}/member/snap/db"`;
  const etcd = scriptOf(t, `${change}\nexec ${ownCommand().join(' ')} serve "$@"`);
  await assert.rejects(drill(path, { etcd }, context), {
    code: 'drill.failed',
    message: /serves other data/,
  });
});

test('reports why the server exited, and removes the member', async (t) => {
  const log = join(scratch(t), 'flag');
  const etcd = scriptOf(
    t,
    `echo "$2" >${log}; echo '{"level":"fatal","msg":"no","error":"too new"}' >&2; echo last; exit 2`,
  );
  await assert.rejects(drill(BACKUP, { etcd }, context), {
    message: `${etcd} did not come up: it exited with 2: no: too new`,
  });
  assert.equal(existsSync(readFileSync(log, 'utf8').trim().replace('--data-dir=', '')), false);
});

test('suggests --to if the server is too old for the data', async (t) => {
  const line = '{"level":"fatal","msg":"invalid downgrade; server version is lower"}';
  const etcd = scriptOf(t, `echo '${line}' >&2; exit 1`);
  await assert.rejects(drill(BACKUP, { etcd }, context), { hint: `add --to with the version of ${etcd}` });
});

test('stops a server that does not answer', async (t) => {
  const options = { etcd: scriptOf(t, 'exec sleep 1000'), startTimeout: 1 };
  await assert.rejects(drill(BACKUP, options, context), { message: /did not answer/ });
});

test('stops a server that a script has started', async (t) => {
  const fifo = join(scratch(t), 'fifo');
  execFileSync('mkfifo', [fifo]);
  const etcd = scriptOf(t, `${ownCommand().join(' ')} serve "$@" 3>${fifo} &\nwait`);
  // The read ends when the server has closed its end of the pipe.
  await Promise.all([readFile(fifo), drill(BACKUP, { etcd }, context)]);
});

test('leaves no server behind if it is killed', async (t) => {
  const TMPDIR = scratch(t);
  const fifo = join(TMPDIR, 'fifo');
  execFileSync('mkfifo', [fifo]);
  // The first request shows that the drill has finished starting its processes.
  const listener = `require('net').createServer(() => process.kill(process.ppid, 'SIGKILL')).listen('client:0')`;
  const etcd = scriptOf(t, `exec ${process.execPath} -e "${listener}" 3>${fifo}`);
  const [program, ...args] = ownCommand();
  const child = spawn(program!, [...args, 'drill', BACKUP, '--etcd', etcd], {
    env: { ...process.env, TMPDIR },
    stdio: 'ignore',
  });
  const [, [, signal]] = await Promise.all([readFile(fifo), once(child, 'exit')]);
  assert.equal(signal, 'SIGKILL');
});

test('finds a program and an output by relative paths', async (t) => {
  const directory = dirname(scriptOf(t, `exec ${ownCommand().join(' ')} serve "$@"`));
  const { stdout } = await runCommand(['drill', BACKUP, '--etcd', './etcd', '-o', 'kept'], { directory });
  assert.match(stdout, /COMES UP/);
});

test('comes up with an encryption configuration only if that decrypts every object', async (t) => {
  const config = join(scratch(t), 'keys.json');
  const run = (text: string) => {
    writeFileSync(config, text);
    return runCommand(['drill', kubernetesDatabase('k8s-small'), '--encryption-config', config]);
  };
  assert.match((await run(FIXTURE_CONFIG)).stdout, /COMES UP[^]*key key1 for 1 object \(decrypted\)/);
  const { exitCode, stderr } = await run(encryptionConfig({ secrets: [aescbc('key1'), IDENTITY_PROVIDER] }));
  assert.match(stderr, /key key1 in \S+ does not decrypt 1 object/);
  assert.equal(exitCode, 1);
});

const sha256Of = (path: string): string => createHash('sha256').update(readFileSync(path)).digest('hex');

test('records the time, the host, the server and the SHA-256 of the stored file', async (t) => {
  const folder = writeFiles(scratch(t), { 'a.db.gz': gzipSync(readFileSync(BACKUP)) });
  const beganMs = Date.now();
  const { drilledAt, host, sha256, serverVersion } = await library.drill(folder);
  assert.deepEqual([host, sha256], [hostname(), sha256Of(join(folder, 'a.db.gz'))]);
  assert.match(serverVersion, /^3\.6\.\d+$/);
  assert.ok(Date.parse(drilledAt) >= beganMs);
});

test('hashes a stream to its end while it restores it', (t) => {
  const folder = writeFiles(scratch(t), {
    'a.db': readFileSync(BACKUP),
    'a.db.gz': gzipSync(readFileSync(BACKUP)),
  });
  execFileSync('tar', ['-czf', 'a.tar.gz', 'a.db'], { cwd: folder });
  const [program, ...args] = ownCommand();
  for (const name of readdirSync(folder)) {
    const input = readFileSync(join(folder, name));
    const json = execFileSync(program!, [...args, 'drill', '-', '--json'], { input, stdio: 'pipe' });
    assert.equal(JSON.parse(json.toString()).sha256, sha256Of(join(folder, name)), name);
  }
});

test('judges the age by the file, by its name and by the last write of Kubernetes', async (t) => {
  const folder = scratch(t);
  const judge = async (name: string, ageHours: number): Promise<string> => {
    writeBackup(join(folder, name), { revision: 2, ageHours });
    return (await library.drill(join(folder, name), { maxAge: 3_600_000 })).verdict;
  };
  assert.equal(await judge('fresh.db', 0), 'comes-up');
  assert.equal(await judge('old.db', 2), 'too-old');
  assert.equal(await judge('postdated.db', -2), 'too-old');
  assert.equal(await judge('etcd-snapshot-a-1772442000', 0), 'too-old');
  writeFiles(folder, { 'copy.db': readFileSync(kubernetesDatabase('k8s-small')) });
  const { stdout, exitCode } = await runCommand(['drill', join(folder, 'copy.db'), '--max-age=26h']);
  assert.match(stdout, /TOO OLD[^]*data of 2026-03-02T09/);
  assert.equal(exitCode, 1);
});

test('replaces the metrics of a success after any failure', async (t) => {
  const folder = scratch(t);
  const [backup, file] = [join(folder, 'a.db'), join(folder, 'drill.prom')];
  const run = (...flags: string[]) => runCommand(['drill', folder, '-w', 'prometheus', '-o', file, ...flags]);
  writeBackup(backup, { revision: 3, ageHours: 2 });
  assert.match((await run()).stdout, /COMES UP/);
  const passed = readFileSync(file, 'utf8');
  assert.match(passed, /^etcdkit_drill_success\S* 1$/m);
  assert.ok(passed.includes(`sha256="${sha256Of(backup)}"`));
  const assertFails = async (exitCode: number, ...flags: string[]): Promise<void> => {
    writeFileSync(file, passed);
    assert.equal((await run(...flags)).exitCode, exitCode);
    assert.match(readFileSync(file, 'utf8'), /^etcdkit_drill_success\S* 0$/m);
  };
  await assertFails(1, '--max-age=1h');
  await assertFails(1, '--etcd=./absent');
  await assertFails(1, `--identity=${join(folder, 'absent')}`);
  writeBackup(backup, { revision: 3, ageHours: 0, damage: changeValue });
  await assertFails(3);
});
