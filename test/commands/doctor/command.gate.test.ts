import { test } from 'node:test';
import { doctorCommand } from '../../../src/commands/doctor/command.ts';
import { flagEffectTests } from '../../support/flag-effects.ts';
import { hostEffects, plantDisk } from '../../support/shared-effects.ts';

const TESTS = flagEffectTests(
  doctorCommand,
  {
    ...hostEffects('doctor'),
    peer: ['doctor --root disk', '--peer http://127.0.0.1:0', /no peer is asked/],
    compare: ['doctor --root disk --json', '--compare', /"isCompareAsked":true/],
    timeout: ['doctor --facts backup.db', '--timeout 1s', /contradict/],
    facts: ['doctor', '--facts backup.db', /cannot replay/],
  },
  { prepare: plantDisk },
);
for (const [title, run] of TESTS) test(title, run);
