/** The facts at the top of a report: the member, the quota, the time of the last write, and the main figures. */
import { latin1 } from '../../base/bytes/order.ts';
import { andMore, humanizeBytes } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import type { Facts } from '../../check/report.ts';
import { memberText } from '../../ui/print/text.ts';
import type { Figures } from './figures.ts';
import { type Content, countData, type Markup, markup, sizeData } from './markup.ts';
import { quotaShareText } from './quota.ts';
import type { Redaction } from './redaction.ts';

const MEMBERS_SHOWN = 7;

const NUMBERS = {
  revision: 'revision',
  compactRevision: 'compacted at',
  keys: 'keys',
  records: 'records',
  leases: 'leases',
  members: 'members',
  consistentIndex: 'consistent index',
} satisfies Partial<Record<keyof Facts, string>>;

function fact(label: string, value: Content, note?: Content): Markup {
  return markup`<div><dt>${label}</dt><dd>${value}</dd>${note && markup`<dd class="note">${note}</dd>`}</div>`;
}

export function factsSection(figures: Figures, redaction: Redaction): Content {
  const { kind, facts, totalBytes } = figures.verified;
  if (totalBytes === 0) return false;
  const lastWriteAt = facts.kubernetes?.lastWriteAt;
  const answers: Content[] = [
    memberFact(facts, redaction),
    quotaFact(figures),
    lastWriteAt
      ? fact('last write of Kubernetes', timeText(lastWriteAt), 'estimated from its objects')
      : false,
  ];
  const numbers = Object.entries(NUMBERS).map(([name, label]) => {
    const value = facts[name as keyof typeof NUMBERS];
    return typeof value === 'number' && fact(label, countData(value));
  });
  // A damaged version field can hold other stored bytes.
  const version = /^\d+\.\d+\.\d+/.exec(String(facts.clusterVersion))?.[0];
  return markup`<div id="facts">${answers.some(Boolean) && markup`<dl>${answers}</dl>`}
    <dl>${fact(kind, sizeData(totalBytes))}${numbers}${version && fact('cluster version', version)}</dl></div>`;
}

/** Only a WAL names its member. A single file has the names of all members. */
function memberFact(facts: Facts, redaction: Redaction): Content {
  const { memberId, clusterId, memberName, memberNames = [], members } = facts;
  const label = (name: string): string => redaction.name('member', latin1(Buffer.from(name)));
  if (memberId !== undefined) {
    const name = memberName === undefined ? memberId : label(memberName);
    return fact('member', memberText(name, members), `id ${memberId}, cluster ${clusterId}`);
  }
  if (memberNames.length === 0) return false;
  const names = memberNames.slice(0, MEMBERS_SHOWN).map(label).join(', ');
  if (memberNames.length === 1) return fact('member', memberText(names, 1));
  const list = names + andMore(memberNames.length - MEMBERS_SHOWN, 'member');
  return fact('member', `one of ${list}`, 'the file does not record which');
}

function quotaFact({ verified, space, quota }: Figures): Content {
  if (typeof space !== 'object') return false;
  if (quota.bytes < 0) return fact('quota', 'disabled');
  const share = `${quotaShareText(space, quota)} of ${humanizeBytes(quota.bytes)}`;
  if (verified.facts.alarms?.includes('NOSPACE'))
    return fact('quota', 'reached (NOSPACE)', !quota.isAssumed && `this database has ${share}`);
  return fact('quota', share, quota.isAssumed && "etcd's default; --quota-backend-bytes sets another");
}
