import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../src/base/fs/disk.ts';
import { ALARM_TYPE } from '../../src/format/proto/rpcpb.ts';
import { startMember } from '../../src/server/member.ts';
import { Stats } from '../../src/server/monitor/stats.ts';
import { rememberingLog } from '../support/opened-member.ts';
import { scratch } from '../support/scratch.ts';
import { configAt } from '../support/served.ts';

test('raises NOSPACE when the quota is exceeded while an entry is applied', async (t) => {
  const dataDir = join(scratch(t), 'data');
  const config = configAt(dataDir, { quotaBytes: 1 << 20 });
  const target = { kind: 'member', dataDir, walDir: undefined, isForcedNew: false } as const;
  const member = await startMember(
    { config, target, stats: new Stats(), onFailure: assert.ifError },
    { log: rememberingLog().log, disk: realDisk(), signal: new AbortController().signal },
  );
  try {
    // Proposed directly, as if the request had been admitted before the database grew.
    const request = { put: { key: Buffer.from('k'), value: Buffer.alloc(1 << 20) } };
    await assert.rejects(member.core.propose(request), /database space exceeded/);
    assert.deepEqual(
      member.core.applier.alarms().map(({ alarm }) => alarm),
      [ALARM_TYPE.nospace],
    );
  } finally {
    await member.stop();
  }
});
