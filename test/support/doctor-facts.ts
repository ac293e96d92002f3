/** Hosts for the checks of `doctor`, without a running etcd. */
import type { TestContext } from 'node:test';
import type { Diagnosis } from '../../src/host/doctor/diagnosis.ts';
import { plainContext } from '../../src/context.ts';
import { diagnoseHost } from '../../src/host/doctor/examine.ts';
import { toDoctorResult } from '../../src/commands/doctor/doctor.ts';
import { doctorText } from '../../src/commands/doctor/print.ts';
import { hostTree, podManifest, UNIT_TEXT } from './host-trees.ts';

export const MANIFEST = 'etc/kubernetes/manifests/etcd.yaml';

export const diagnoseRoot = (root: string, peerUrls: string[] = []): Promise<Diagnosis> =>
  diagnoseHost({ root, peerUrls, timeoutMs: 1000, isCompareAsked: false }, plainContext());

export const diagnosisText = (diagnosis: Diagnosis): string => doctorText(toDoctorResult(diagnosis));

/** Diagnoses these files as those of another machine. */
export const examine = (t: TestContext, files: Record<string, string | Uint8Array>): Promise<Diagnosis> =>
  diagnoseRoot(hostTree(t, { 'etc/machine-id': 'another', ...files }));

export const pod = (...args: string[]): Record<string, string> => ({
  [MANIFEST]: podManifest({ args: ['--data-dir=/var/lib/etcd', ...args] }),
});

export const unit = (variables: string): Record<string, string> => ({
  'lib/systemd/system/etcd.service': UNIT_TEXT,
  'etc/default/etcd': variables,
});
