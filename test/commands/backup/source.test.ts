import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deriveSource } from '../../../src/commands/backup/source.ts';

function sourceOf(endpoints: string, host: string, names = 'a b c'): string {
  const [endpoint = '', ...fallbacks] = endpoints.split(',');
  const members = names.split(' ').map((name) => ({ id: 1n, name, clientUrls: [] }));
  return deriveSource({ endpoint, fallbacks }, { members }, host);
}

test('gives remote endpoints one source on every host, in any order and spelling', () => {
  assert.equal(
    sourceOf('https://A:2379/,10.0.0.2:2379', 'pod-1'),
    sourceOf('10.0.0.2:2379,a:2379', 'pod-2', 'x'),
  );
  assert.notEqual(sourceOf('a:2379', 'pod-1'), sourceOf('b:2379', 'pod-1'));
});

test('gives a local endpoint another source on each host, and for each sole member', () => {
  for (const endpoint of [
    '127.0.0.1:2379',
    'https://localhost:2379',
    '[::1]:2379',
    'unix:///run/etcd.sock',
  ]) {
    assert.notEqual(sourceOf(endpoint, 'cp1'), sourceOf(endpoint, 'cp2'));
    assert.notEqual(sourceOf(endpoint, 'cp1', 'shop'), sourceOf(endpoint, 'cp1', 'blog'));
    assert.equal(sourceOf(endpoint, 'cp1', 'a b c'), sourceOf(endpoint, 'cp1', 'a b d'));
  }
});
