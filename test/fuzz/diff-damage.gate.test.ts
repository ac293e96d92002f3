/**
 * Runs the comparing commands on databases with seeded damage. Each must return the readable data or throw one of our
 * errors. `ETCDKIT_SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { ToolError } from '../../src/errors.ts';
import { plainContext } from '../../src/context.ts';
import { diff } from '../../src/commands/diff/diff.ts';
import { kvHistory } from '../../src/commands/kv/history.ts';
import { damage, describeEdit, randomFor } from '../support/mutate.ts';
import { scratch } from '../support/scratch.ts';
import { rounds, SEED } from '../support/tier.ts';
import { databaseBases } from './bases.ts';
import { editOf } from './edits.ts';
import { Watchdog } from './watchdog.ts';

const ROUNDS = rounds(60);

describe('compares damaged databases', () => {
  const directory = scratch({ after });
  const watchdog = new Watchdog();
  after(() => watchdog.stop());

  const [sound, path] = ['sound.db', 'damaged.db'].map((name) => join(directory, name)) as [string, string];

  /** Returns the number of findings and changes. */
  async function compare(): Promise<{ findings: number; changes: number }> {
    const seen = { findings: 0, changes: 0 };
    const onFinding = (): void => void seen.findings++;
    await diff(sound, path, { values: true, onFinding, onItem: () => ++seen.changes > 0 }, plainContext());
    await kvHistory(path, '', { prefix: true, diff: true, onFinding, onItem: () => true }, plainContext());
    return seen;
  }

  for (const [index, base] of databaseBases(SEED)
    .filter(({ isPlain }) => !isPlain)
    .entries()) {
    test(base.name, async () => {
      writeFileSync(sound, base.bytes);
      writeFileSync(path, base.bytes);
      assert.deepEqual(await compare(), { findings: 0, changes: 0 });
      for (let i = 0; i < ROUNDS; i++) {
        const edit = editOf(randomFor(SEED, 300, index, i), base);
        const name = `ETCDKIT_SEED=${SEED} ${base.name} #${i} ${describeEdit(edit)}`;
        const bytes = damage(base.bytes, edit);
        writeFileSync(path, bytes);
        watchdog.step(name);
        await compare().catch((error: unknown) => {
          if (!(error instanceof ToolError)) throw new Error(name, { cause: error });
        });
        assert.ok(readFileSync(path).equals(bytes), `${name}: the input was changed`);
      }
    });
  }
});
