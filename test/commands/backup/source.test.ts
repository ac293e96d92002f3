import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog } from '../../../src/backups/catalog.ts';
import { chooseDefaultSource, deriveSource } from '../../../src/commands/backup/source.ts';
import { backupName } from '../../support/backup-names.ts';

function sourceOf(endpoints: string, host: string, soleName = ''): string {
  const [endpoint = '', ...fallbacks] = endpoints.split(',');
  return deriveSource({ endpoint, fallbacks }, soleName, host);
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
  }
});

test('continues the series of a cluster that has lost its peers or got some, and no other', () => {
  const choose = (names: string, ...sources: string[]): string => {
    const members = names.split(' ').map((name) => ({ id: 1n, name, clientUrls: [] }));
    const stored = catalog(sources.map((source, timeMs) => ({ path: backupName({ source, timeMs }) })));
    return chooseDefaultSource({ endpoint: '127.0.0.1:2379' }, { members, clusterId: 7n }, stored);
  };
  const [several, sole] = [choose('a b c'), choose('a')];
  assert.equal(choose('a b d'), several);
  assert.deepEqual(
    [choose('a', several), choose('a b', sole), choose('a', sole, several)],
    [several, sole, several],
  );
  assert.notEqual(choose('b', sole), sole);
});

test('prefers the series that has had the id of the cluster to a newer one', () => {
  const server = { endpoint: '127.0.0.1:2379', fallbacks: ['10.0.0.2:2379'] };
  const [sole, several] = [deriveSource(server, 'a'), deriveSource(server, '')];
  const names = [
    backupName({ source: several, clusterId: 7n, timeMs: 0 }),
    backupName({ source: several, clusterId: 8n, timeMs: 1 }),
    backupName({ source: sole, clusterId: 9n, timeMs: 2 }),
  ];
  const member = { members: [{ id: 1n, name: 'a', clientUrls: [] }], clusterId: 7n };
  assert.notEqual(sole, several);
  assert.equal(chooseDefaultSource(server, member, catalog(names.map((path) => ({ path })))), several);
});
