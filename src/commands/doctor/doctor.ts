/** `doctor`: explains why the etcd of this host is down, from its own facts or from recorded ones. It changes nothing. */
import type { Context } from '../../context.ts';
import type { Diagnosis } from '../../host/doctor/diagnosis.ts';
import type { DoctorFacts } from '../../host/doctor/facts.ts';
import type { Cause } from '../../host/doctor/report.ts';
import { saveFacts } from '../../host/doctor/saved-facts.ts';
import { contradiction } from '../../ui/flags.ts';
import { findSetOption } from '../../ui/options.ts';
import { diagnoseHost, readDiagnosisOptions, replayFacts } from '../../host/doctor/examine.ts';
import type { DoctorCause, DoctorOptions, DoctorResult, DoctorWal } from './types.ts';

const TIMEOUT_MS = 2000;
const VERDICTS = { HEALTHY: 'healthy', 'CAUSE FOUND': 'cause-found', UNDECIDED: 'undecided' } as const;

export async function doctor(options: DoctorOptions, context: Context): Promise<DoctorResult> {
  if (options.facts === undefined)
    return toDoctorResult(await diagnoseHost(readDiagnosisOptions(options, TIMEOUT_MS, context), context));
  const unused = findSetOption(options, ['root', 'installation', 'peer', 'compare', 'timeout']);
  if (unused !== undefined) throw contradiction('facts', unused);
  return toDoctorResult(replayFacts(options.facts));
}

/** @internal */
export function toDoctorResult(diagnosis: Diagnosis): DoctorResult {
  const { cause, facts } = diagnosis;
  return {
    verdict: VERDICTS[diagnosis.verdict],
    cause: cause ? toDoctorCause(cause) : null,
    risks: diagnosis.warnings.map(toDoctorCause),
    warnings: diagnosis.warnings.map(({ summary, proof }) => `${summary}: ${proof.join('; ')}`),
    steps: diagnosis.steps,
    members: diagnosis.members.map((row) => ({
      name: row.name,
      local: row.isHere,
      state: row.state,
      problem: row.problem ?? null,
      release: row.release ?? null,
      clusterId: row.clusterId ?? null,
      revision: row.revision ?? null,
      hashKv: row.hash ?? null,
    })),
    installations: facts.installations ?? [],
    memberCount: diagnosis.memberCount || null,
    running: facts.isRunning || (facts.unobserved === undefined ? false : null),
    wal: toDoctorWal(facts),
    lastError: facts.lastError ?? null,
    notes: diagnosis.notChecked,
    facts: saveFacts(facts),
  };
}

function toDoctorWal({ store, status }: DoctorFacts): DoctorWal | null {
  if (!store.walReach) return null;
  const { firstIndex, beganByMs } = store.walReach;
  const { index } = status ?? store;
  return {
    firstIndex,
    appliedCount: index < firstIndex ? null : index - firstIndex + 1,
    beganByAt: beganByMs === undefined ? null : new Date(beganByMs).toISOString(),
  };
}

function toDoctorCause({ id, summary, proof, advice }: Cause): DoctorCause {
  return { id, summary, proof, advice: advice ?? null };
}
