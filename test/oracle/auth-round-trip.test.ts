// Passes a directory with authentication back and forth between real etcd and the server under test. In each turn all
// existing users log in, users, passwords and roles change, and tokens from the previous turn must behave as they do
// after a restart.
// @needs etcd
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { verify } from '../../src/check/verify.ts';
import { Channel } from '../../src/client/channel.ts';
import { authenticateRequest, authenticateResponse } from '../../src/format/proto/auth-service.ts';
import { rangeRequest } from '../../src/format/proto/rpcpb.ts';
import { readDatabaseRows } from '../support/database-rows.ts';
import { scratch } from '../support/scratch.ts';
import { BUILT_VERSIONS, ask, etcdctl, freeMemberPorts, skipReason, startEtcd } from './etcd.ts';
import type { EtcdServer, Version } from './etcd.ts';
import { makeKeys } from './jwt-forge.ts';
import { boltSkip, endAfter, isTestedInFull, startSubject } from './subject.ts';

const ROOT = 'root:the password of root';
const DENIED = 'etcdserver: permission denied';
const WRONG = 'etcdserver: authentication failed, invalid user ID or password';
/** bcrypt cost in the first turn. It varies by turn. */
const COST_FIRST = 4;

/** The server that runs in a turn: real etcd or the server under test. */
type Holder = 'real' | 'subject';

/** A user's expected credentials and permissions. */
interface Person {
  password: string;
  /** Whether the role for keys below `k/` was granted. */
  isAllowed: boolean;
  /** bcrypt cost of the turn in which the password was set. */
  cost: number;
}

/** State that the next server must find in the directory. */
interface Expectation {
  readonly people: Map<string, Person>;
  readonly gone: string[];
  /** Token from a login in the previous turn. */
  token?: string;
  authRevision?: string;
}

/** Returns the response or the error message. */
async function outcome(running: Promise<unknown>): Promise<string> {
  try {
    await running;
    return 'OK';
  } catch (error) {
    return (error as Error).message;
  }
}

async function call(
  server: EtcdServer,
  path: string,
  { message, token }: { message: Uint8Array; token?: string },
): Promise<Uint8Array> {
  const channel = await Channel.connect(server.endpoint);
  try {
    return await channel.unary(path, message, token === undefined ? {} : { metadata: { token } });
  } finally {
    channel.close();
  }
}

async function logIn(server: EtcdServer, name: string, password: string): Promise<string> {
  const message = authenticateRequest.encode({ name, password });
  return authenticateResponse.decode(await call(server, '/etcdserverpb.Auth/Authenticate', { message }))
    .token;
}

function get(server: EtcdServer, key: string, token: string): Promise<string> {
  const message = rangeRequest.encode({ key: Buffer.from(key) });
  return outcome(call(server, '/etcdserverpb.KV/Range', { message, token }));
}

/** Runs a command as root, or without credentials before authentication is enabled. */
function asRoot(server: EtcdServer, isOn: boolean, ...args: string[]): Promise<string> {
  const target = isOn ? { ...server, user: ROOT } : server;
  return ask(target, args).then(({ stdout }) => stdout);
}

async function makePeople(server: EtcdServer, expected: Expectation): Promise<void> {
  const run = (...args: string[]): Promise<string> => asRoot(server, false, ...args);
  await run('user', 'add', ROOT);
  await run('role', 'add', 'k');
  await run('role', 'grant-permission', 'k', 'readwrite', 'k/', '--prefix');
  await run('user', 'add', 'without', '--no-password');
  await run('user', 'grant-role', 'without', 'k');
  await run('put', 'k/a', 'v');
  await run('put', 'x', 'v');
  for (const [name, isAllowed] of [
    ['ann', true],
    ['bob', false],
    ['gone', true],
  ] as const) {
    const password = `first of ${name}`;
    await run('user', 'add', `${name}:${password}`);
    if (isAllowed) await run('user', 'grant-role', name, 'k');
    expected.people.set(name, { password, isAllowed, cost: COST_FIRST });
  }
  await run('auth', 'enable');
}

/** Asserts that every user can log in with the expected permissions, and that deleted users cannot. */
async function assertPeople(server: EtcdServer, { people, gone }: Expectation): Promise<void> {
  for (const [name, { password, isAllowed }] of people) {
    const token = await logIn(server, name, password);
    assert.equal(await get(server, 'k/a', token), isAllowed ? 'OK' : DENIED, `${name} on ${server.label}`);
    assert.equal(await get(server, 'x', token), DENIED, `${name} on ${server.label}`);
    assert.equal(await outcome(logIn(server, name, `${password}.`)), WRONG, `${name} on ${server.label}`);
  }
  for (const name of gone) {
    assert.equal(await outcome(logIn(server, name, `first of ${name}`)), WRONG, `${name} on ${server.label}`);
  }
  assert.match(await outcome(logIn(server, 'without', '')), /password was given for no password user/);
  assert.match(await asRoot(server, true, 'user', 'get', 'without'), /Roles: k/);
  const { code } = await etcdctl(server.version, ['get', 'k/a', '--user=ann:wrong'], {
    endpoint: server.endpoint,
  });
  assert.notEqual(code, 0);
}

/** Makes one change of each kind to users and roles. */
async function changePeople(
  server: EtcdServer,
  { people, gone }: Expectation,
  { turn, cost }: { turn: number; cost: number },
): Promise<void> {
  const run = (...args: string[]): Promise<string> => asRoot(server, true, ...args);
  const name = `new-${turn}`;
  await run('user', 'add', `${name}:first of ${name}`);
  people.set(name, { password: `first of ${name}`, isAllowed: false, cost });
  const bob = people.get('bob')!;
  await run('user', bob.isAllowed ? 'revoke-role' : 'grant-role', 'bob', 'k');
  bob.isAllowed = !bob.isAllowed;
  const password = `turn-${turn}-of-ann`;
  await etcdctl(server.version, ['user', 'passwd', 'ann', '--interactive=false', `--user=${ROOT}`], {
    endpoint: server.endpoint,
    input: `${password}\n`,
  });
  people.set('ann', { password, isAllowed: true, cost });
  const leaving = turn === 1 ? 'gone' : `new-${turn - 2}`;
  if (people.delete(leaving)) {
    await run('user', 'delete', leaving);
    gone.push(leaving);
  }
}

const authRevisionOf = async (server: EtcdServer): Promise<string> =>
  /AuthRevision: \d+/.exec(await asRoot(server, true, 'auth', 'status'))![0];

/** Waits until the running server has committed the last put, and so all earlier ones, to its database. */
async function untilCommitted(dataDir: string, value: string): Promise<void> {
  for (let left = 200; ; left--) {
    await delay(100);
    try {
      const rows = readDatabaseRows(join(dataDir, 'member', 'snap', 'db'));
      if ([...rows.values()].some((row) => row.includes(value))) return;
    } catch {
      // The file changed during the read.
    }
    assert.ok(left > 0, `${value} is not committed`);
  }
}

/** Asserts that each password has the bcrypt cost of the server that hashed it. */
function assertCosts(dataDir: string, { people }: Expectation): void {
  const rows = readDatabaseRows(join(dataDir, 'member', 'snap', 'db'));
  for (const [name, { cost }] of people) {
    const row = rows.get(`authUsers/${name}`) ?? '';
    assert.match(row, new RegExp(String.raw`\$2a\$${String(cost).padStart(2, '0')}\$`), name);
  }
}

/** Options for passing a directory between servers. */
interface Passing {
  version: Version;
  flags: readonly string[];
  /** Expected outcome of using a token from the previous turn. */
  tokenOfBefore: string;
}

async function passAround(t: TestContext, dataDir: string, passing: Passing): Promise<void> {
  const { version, flags, tokenOfBefore } = passing;
  const holders: readonly Holder[] = ['real', 'subject', 'real', 'subject', 'real'];
  const ports = await freeMemberPorts();
  const expected: Expectation = { people: new Map(), gone: [] };
  let server: EtcdServer | undefined;
  endAfter(t, () => server);
  for (const [turn, holder] of holders.entries()) {
    const cost = COST_FIRST + turn;
    const options = { dataDir, ports, snapshotCount: 30, args: [...flags, `--bcrypt-cost=${cost}`] };
    server = await (holder === 'real' ? startEtcd(version, options) : startSubject(options, version));
    if (turn === 0) await makePeople(server, expected);
    else {
      assert.equal(await authRevisionOf(server), expected.authRevision, server.label);
      assert.equal(await get(server, 'k/a', expected.token!), tokenOfBefore, `the token on ${server.label}`);
    }
    await assertPeople(server, expected);
    await changePeople(server, expected, { turn, cost });
    await assertPeople(server, expected);
    expected.authRevision = await authRevisionOf(server);
    expected.token = await logIn(server, 'ann', expected.people.get('ann')!.password);
    // If a login is the last entry, etcd reapplies it on restart, which revives its token.
    await asRoot(server, true, 'put', 'x', `turn ${turn}`);
    await untilCommitted(dataDir, `turn ${turn}`);
    const isKilled = turn % 2 === 1;
    await (isKilled ? server.kill() : server.stop());
    if (!isKilled) assertCosts(dataDir, expected);
    const { verdict } = await verify(dataDir);
    assert.ok(verdict.startsWith('GOOD'), `after ${server.label}: ${verdict}`);
  }
}

for (const version of BUILT_VERSIONS) {
  const skip = boltSkip || skipReason(version) || skipReason('3.6');
  test(`shares users and passwords with etcd ${version} in both directions`, { skip }, async (t) => {
    const tokenOfBefore = 'etcdserver: invalid auth token';
    await passAround(t, join(scratch(t), 'data'), { version, flags: [], tokenOfBefore });
  });

  if (!isTestedInFull(version)) continue;
  test(`shares ES256 tokens with etcd ${version} in both directions`, { skip }, async (t) => {
    const folder = scratch(t);
    const keys = makeKeys('ES256', folder);
    const flags = [`--auth-token=jwt,priv-key=${keys.privateFile},sign-method=ES256,ttl=10m`];
    await passAround(t, join(folder, 'data'), { version, flags, tokenOfBefore: 'OK' });
  });
}
