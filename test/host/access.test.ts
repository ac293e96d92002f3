/** Lets another user change the settings of etcd, and checks which of their paths root would change. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  chownSync,
  closeSync,
  lchownSync,
  mkdirSync,
  openSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { findUntrustedPath } from '../../src/host/access.ts';
import { findHost } from '../../src/host/find.ts';
import type { Host } from '../../src/host/host.ts';
import { Root } from '../../src/host/root.ts';
import { readForEdit, writeFiles } from '../../src/commands/member/host-files.ts';
import { hostTree, UNIT_TEXT } from '../support/host-trees.ts';
import { NEEDS_ROOT, needsLinux } from '../support/needs.ts';

const [ETCD, OTHER] = [4001, 4002];
const VARIABLES = 'etc/default/etcd';

type Change = (pathOf: (inner: string) => string) => void;

const owned =
  (inner: string, uid: number, gid = uid, mode?: number): Change =>
  (pathOf) => {
    chownSync(pathOf(inner), uid, gid);
    if (mode !== undefined) chmodSync(pathOf(inner), mode);
  };

/** Returns a host with Debian's unit, whose user owns `/var/lib/etcd`. */
function rootWith(t: TestContext, variables: string, change: Change): string {
  const root = hostTree(t, {
    'lib/systemd/system/etcd.service': UNIT_TEXT,
    'etc/passwd': `etcd:x:${ETCD}:${ETCD}::/:/bin/false\n`,
    'etc/other.yml': 'data-dir: /var/lib/etcd/default\n',
    'etc/own.yml': 'data-dir: /run/systemd/system/etcd.service.d\n',
    'scratch/private/file': '',
    [VARIABLES]: variables,
  });
  const pathOf = (inner: string): string => join(root, inner);
  mkdirSync(pathOf('var/lib/etcd'), { recursive: true });
  chownSync(pathOf('var/lib/etcd'), ETCD, ETCD);
  chmodSync(pathOf('scratch'), 0o1777);
  change(pathOf);
  return root;
}

const DROP_INS = 'ETCD_DATA_DIR=/run/systemd/system/etcd.service.d';
const ofEtcd = owned(VARIABLES, ETCD);
const CANNOT_CREATE = 'but could not create or rename /run/systemd/system/etcd.service.d/member';

const CASES: Array<[title: string, variables: string, change: Change, reason: string | undefined]> = [
  ['any path in a file of root', DROP_INS, () => {}, undefined],
  ["a path that etcd's user could create", 'ETCD_DATA_DIR=/var/lib/etcd/a/b', ofEtcd, undefined],
  ['a file of that user', DROP_INS, ofEtcd, `user ${ETCD} can change /${VARIABLES}, ${CANNOT_CREATE}`],
  [
    'a file in a directory of that user',
    DROP_INS,
    owned('etc/default', ETCD),
    `user ${ETCD} can change /${VARIABLES} through /etc/default, ${CANNOT_CREATE}`,
  ],
  [
    'a file that a group can write',
    DROP_INS,
    owned(VARIABLES, 0, ETCD, 0o664),
    `group ${ETCD} can change /${VARIABLES}, ${CANNOT_CREATE}`,
  ],
  [
    'a configuration file of that user',
    'ETCD_CONFIG_FILE=/etc/own.yml',
    owned('etc/own.yml', ETCD),
    `user ${ETCD} can change /etc/own.yml, ${CANNOT_CREATE}`,
  ],
  [
    'a WAL directory that only root could rename',
    'ETCD_WAL_DIR=/scratch/private',
    ofEtcd,
    `user ${ETCD} can change /${VARIABLES}, but could not create or rename /scratch/private`,
  ],
  [
    'a configuration file that only root could edit',
    'ETCD_CONFIG_FILE=/etc/other.yml',
    ofEtcd,
    `user ${ETCD} can change /${VARIABLES}, but could not edit /etc/other.yml`,
  ],
  [
    "a path that a third user would give to etcd's user",
    'ETCD_DATA_DIR=/scratch/new',
    owned(VARIABLES, OTHER),
    `user ${OTHER} can change /${VARIABLES}, but could not give /scratch/new to the user of etcd`,
  ],
];

describe('settings that another user can change', NEEDS_ROOT, () => {
  for (const [title, variables, change, reason] of CASES)
    test(`${reason === undefined ? 'accepts' : 'rejects'} ${title}`, (t) => {
      const root = rootWith(t, variables, change);
      assert.equal(findUntrustedPath(findHost({ root }))?.replaceAll(root, ''), reason);
    });

  test('rejects a path through /proc, which the user can redirect after the check', needsLinux(), (t) => {
    const root = rootWith(t, '', ofEtcd);
    const host = findHost({ root });
    const fd = openSync(join(root, 'var/lib/etcd'), 'r');
    t.after(() => closeSync(fd));
    const hostAt = (outside: string): Host => ({
      ...host,
      view: { ...host.view, root: new Root(), mounts: [{ inside: '/var/lib/etcd', outside }] },
    });
    assert.equal(findUntrustedPath(hostAt(join(root, 'var/lib/etcd'))), undefined);
    assert.match(
      findUntrustedPath(hostAt(`/proc/${process.pid}/fd/${fd}`))!,
      /could not create or rename \/proc/,
    );
  });

  test("neither reads nor edits a file of root through that user's link", (t) => {
    const path = join(rootWith(t, '', owned('etc/default', ETCD)), VARIABLES);
    rmSync(path);
    symlinkSync('../passwd', path);
    lchownSync(path, ETCD, ETCD);
    assert.throws(() => readForEdit(path), { code: 'io.link' });
    assert.throws(() => writeFiles(realDisk(), new Map([[path, 'text']])), { code: 'io.link' });
  });
});
