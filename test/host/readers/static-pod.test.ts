/** Reads the parked manifests of a static pod, and derives the commands of its start. */
import assert from 'node:assert/strict';
import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { findHost } from '../../../src/host/find.ts';
import { startCommands } from '../../../src/host/service.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';

const ETCD = podManifest({ args: ['--name=a', '--data-dir=/var/lib/etcd'] });
const REWRITTEN = podManifest({ args: ['--name=a', '--data-dir=/var/lib/etcd', '--quota-backend-bytes=9'] });
const DATABASE = '../../var/lib/etcd/member/snap/db';

function treeOf(t: TestContext, files: Record<string, string>): string {
  const entries = Object.entries({ 'manifests/.keep': '', ...files });
  return hostTree(t, Object.fromEntries(entries.map(([name, text]) => [`etc/kubernetes/${name}`, text])));
}

const startOf = (root: string): string[] =>
  startCommands(findHost({ root }).service!.control, { inactiveUnits: [] }).map((command) =>
    command.replaceAll(`${root}/etc/kubernetes/`, ''),
  );

test('a start moves back the manifests of the control plane, and no other file', (t) => {
  const root = treeOf(t, {
    'stopped/etcd.yaml': ETCD,
    'stopped/kube-scheduler.yaml': '',
    'stopped/notes': '',
  });
  assert.deepEqual(startOf(root), [
    'mv stopped/etcd.yaml manifests/etcd.yaml',
    'mv stopped/kube-scheduler.yaml manifests',
  ]);
});

test('a start retires the parked manifests that have a live successor', (t) => {
  const root = treeOf(t, {
    'manifests/etcd.yaml': REWRITTEN,
    'manifests/kube-scheduler.yaml': '',
    'stopped/etcd.yaml': ETCD,
    'stopped/kube-apiserver.yaml': '',
    'stopped/kube-scheduler.yaml': '',
  });
  assert.deepEqual(startOf(root), [
    'mkdir -p outdated',
    'mv stopped/etcd.yaml stopped/kube-scheduler.yaml outdated',
    'mv stopped/kube-apiserver.yaml manifests',
  ]);
});

test('a newer manifest replaces the parked one only if etcd has run from it', (t) => {
  const root = treeOf(t, { 'stopped/etcd.yaml': ETCD, 'etcd.yaml': REWRITTEN, [DATABASE]: '' });
  const pathOf = (name: string): string => join(root, 'etc/kubernetes', name);
  const parkedSeconds = statSync(pathOf('stopped/etcd.yaml')).ctimeMs / 1000;
  const setWritten = (name: string, seconds: number): void =>
    utimesSync(pathOf(name), 0, parkedSeconds + seconds);
  setWritten('etcd.yaml', 10);
  setWritten(DATABASE, 5);
  assert.deepEqual(startOf(root), ['mv stopped/etcd.yaml manifests/etcd.yaml']);
  setWritten(DATABASE, 20);
  assert.deepEqual(startOf(root), [
    'mkdir -p outdated',
    'mv stopped/etcd.yaml outdated',
    'mv etcd.yaml manifests/etcd.yaml',
  ]);
});

test('never starts a retired manifest', (t) => {
  assert.throws(() => startOf(treeOf(t, { 'outdated/etcd.yaml': ETCD })), { code: 'host.none' });
});
