import assert from 'node:assert/strict';
import { test } from 'node:test';
import { catalog } from '../../../src/backups/catalog.ts';
import type { BackupDestination } from '../../../src/commands/backup/destination.ts';
import { removeAbandoned, removeBackups } from '../../../src/commands/backup/removal.ts';
import { plainContext } from '../../../src/context.ts';
import { backupName } from '../../support/backup-names.ts';

const NOW_MS = Date.UTC(2026, 0);
const DAY_AGO_MS = NOW_MS - 86_400_000;

test('removes a leftover only after a day, and only of its own source or cluster', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: NOW_MS });
  const own = [{ timeMs: DAY_AGO_MS - 1 }, { source: 'other' }, { clusterId: 8n }].map(backupName);
  const others = [{ timeMs: DAY_AGO_MS }, { source: 'other', clusterId: 8n }].map(backupName);
  const removed: string[] = [];
  const leftovers = async () =>
    ['foreign.db', ...others, ...own].map((name) => ({ name, remove: async () => void removed.push(name) }));
  const destination = { leftovers } as BackupDestination;
  await removeAbandoned(destination, { source: 'job', clusterId: 7n }, plainContext());
  assert.deepEqual(removed, own);
});

test('removes no further backup after an interruption', async () => {
  const { backups } = catalog([0, 1].map((timeMs) => ({ path: backupName({ timeMs }) })))[0]!;
  const interrupt = new AbortController();
  const destination = { remove: async () => interrupt.abort() } as unknown as BackupDestination;
  const context = plainContext({ signal: interrupt.signal });
  const { removedPaths, failure } = await removeBackups(destination, backups, context);
  assert.deepEqual([removedPaths, failure?.code], [[backups[0]!.path], 'interrupted']);
});
