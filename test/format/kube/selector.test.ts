import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSelector } from '../../../src/format/kube/selector.ts';

const OBJECT = { metadata: { labels: { app: 'web', 'example.com/tier': '' } } };

test('matches as kubectl does', () => {
  const matching = [
    '',
    'app',
    'app==web',
    ' app = web , !x',
    'x!=y',
    'app in (a, web),x notin (a)',
    'example.com/tier=',
  ];
  for (const text of matching) assert.ok(parseSelector(text)(OBJECT), text);
  for (const text of ['x', '!app', 'app=', 'x=', 'app!=web', 'app,x', 'app notin (web)', 'constructor'])
    assert.ok(!parseSelector(text)(OBJECT), text);
  const numbered = { metadata: { labels: { n: '10' } } };
  assert.deepEqual(
    ['n>9', 'n<9', 'x<9'].map((text) => parseSelector(text)(numbered)),
    [true, false, false],
  );
  for (const text of ['app,', 'a=b=c', 'app in web'])
    assert.throws(() => parseSelector(text), { code: 'usage' }, text);
});
