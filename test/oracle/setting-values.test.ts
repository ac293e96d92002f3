/** Checks that a setting is fatal for `doctor` and `upgrade check` exactly if real etcd exits at it. */
// @needs etcd
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readLaunch } from '../../src/host/settings/launch.ts';
import { judgeSettings } from '../../src/host/settings/version-check.ts';
import { scratch } from '../support/scratch.ts';
import { skipReason } from './cache.ts';
import { freeMemberPorts } from './server.ts';
import { argumentsFor, failureOf, FORMS, SPECIAL, valuesByKind } from './setting-values.ts';

for (const version of ['3.5', '3.6', '3.7'] as const)
  for (const form of FORMS)
    test(
      `rejects the same values in the ${form} as etcd ${version}`,
      { skip: skipReason(version) },
      async (t) => {
        const place = { directory: scratch(t), ports: await freeMemberPorts() };
        const disagreements = [];
        // The first start creates the data.
        for (const values of [{}, ...SPECIAL, ...valuesByKind(version, form)]) {
          const args = argumentsFor(values, form, place);
          const { findings } = judgeSettings(
            readLaunch({ args, environment: {} }, (path) => path),
            version,
            '',
          );
          const ours = findings.find(({ severity }) => severity === 'fatal')?.message;
          const theirs = (await failureOf(version, args, place))?.slice(-600);
          if ((ours === undefined) !== (theirs === undefined)) disagreements.push({ values, ours, theirs });
        }
        assert.deepEqual(disagreements, []);
      },
    );
