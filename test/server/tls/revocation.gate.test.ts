import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CorruptError } from '../../../src/errors.ts';
import { readRevokedSerials } from '../../../src/format/tls/revocation.ts';
import { Revocations } from '../../../src/server/tls/revocation.ts';
import { Authority } from '../../support/authority.ts';
import { rememberingLog } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';

/** Encodes a DER element. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  return derOf(tag, Buffer.concat(parts));
}

function derOf(tag: number, content: Buffer): Buffer {
  const hex = content.length.toString(16);
  const length = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  const head = content.length < 0x80 ? [tag] : [tag, 0x80 + length.length];
  return Buffer.concat([Buffer.from(head), length, content]);
}

const TIME = der(0x17, Buffer.from('250101000000Z'));

function listOf(entries: readonly Buffer[], version = [1]): Buffer {
  const algorithm = der(0x30, der(0x06, Buffer.from('2a8648ce3d040302', 'hex')));
  const body = der(
    0x30,
    der(0x02, Buffer.from(version)),
    algorithm,
    der(0x30),
    TIME,
    TIME,
    derOf(0x30, Buffer.concat(entries)),
  );
  return der(0x30, body, algorithm, der(0x03, Buffer.from([0])));
}

test('reads the revoked serial numbers', async () => {
  const authority = await Authority.create();
  const serials = readRevokedSerials(
    await authority.revoke(['00ab12', '7f00000000000000000000000000000001']),
  );
  assert.deepEqual([...serials], ['ab12', '7f00000000000000000000000000000001']);
  assert.deepEqual([...readRevokedSerials(await authority.revoke([]))], []);
});

test('reads a list that exceeds the default limits of the library', () => {
  const entries = Array.from({ length: 5000 }, (_, i) => {
    const serial = Buffer.alloc(8);
    serial.writeBigUInt64BE(BigInt(i) + 2n ** 60n);
    return der(0x30, der(0x02, serial), TIME);
  });
  const serials = readRevokedSerials(listOf(entries));
  assert.equal(serials.size, 5000);
});

test('rejects a list in which a damaged length hides an entry', () => {
  const [first, second] = [1, 2].map((serial) => der(0x30, der(0x02, Buffer.of(serial)), TIME));
  assert.equal(readRevokedSerials(listOf([first!, second!])).size, 2);
  first![1]! += second!.length;
  assert.throws(() => readRevokedSerials(listOf([first!, second!])), { code: 'server.tls' });
});

test('returns a set or throws CorruptError for any bytes', async () => {
  const good = await (await Authority.create()).revoke(['ab12', 'cd34']);
  const tried: Buffer[] = [Buffer.alloc(0), Buffer.from('junk'), Buffer.concat([good, Buffer.alloc(1)])];
  for (let at = 0; at < good.length; at++) {
    tried.push(good.subarray(0, at));
    for (const value of [0x00, 0x30, 0x80, 0xff]) {
      const damaged = Buffer.from(good);
      damaged[at] = value;
      tried.push(damaged);
    }
  }
  for (const bytes of tried) {
    try {
      readRevokedSerials(bytes);
    } catch (error) {
      assert.ok(error instanceof CorruptError, String(error));
    }
  }
  assert.throws(() => readRevokedSerials(listOf([], [0])), { message: /^unsupported version/ });
});

test('reloads a changed list and rejects all clients while it is unreadable', async (t) => {
  const path = join(scratch(t), 'list.crl');
  const authority = await Authority.create();
  const { log, said } = rememberingLog();
  const revocations = new Revocations(path, log);
  assert.equal(revocations.refusalOf(['01']), `open ${path}: no such file or directory`);
  assert.equal(said.length, 1);

  writeFileSync(path, await authority.revoke(['0a']));
  assert.equal(revocations.refusalOf(['0B']), undefined);
  assert.equal(revocations.refusalOf(['0b', '0A']), 'transport: certificate serial a revoked');

  const list = await authority.revoke(['0b']);
  writeFileSync(path, `-----BEGIN X509 CRL-----\n${list.toString('base64')}\n-----END X509 CRL-----\n`);
  assert.match(revocations.refusalOf(['0c'])!, /PEM/);
  writeFileSync(path, list);
  assert.equal(revocations.refusalOf(['0c']), undefined);
  assert.match(revocations.refusalOf(['0b'])!, /revoked/);
  writeFileSync(path, list.subarray(0, 40));
  assert.match(revocations.refusalOf(['0c'])!, /not the DER/);
  rmSync(path);
  assert.match(revocations.refusalOf(['0c'])!, /no such file/);
});
