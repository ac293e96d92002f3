/** Accounts for each old member of a restore: it has a receipt, or is gone. Judges what the receipts say of their writes. */
import { joinWithAnd, plural } from '../../base/text/humanize.ts';
import { option, sh, type ShellText } from '../../base/text/shell.ts';
import { type Step, step } from '../../base/text/step.ts';
import { placeLastWrite, type WritePlace } from '../../check/last-write.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import { formatId, isMemberCalled } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import type { DoctorFacts } from '../../host/doctor/facts.ts';
import { haveCommonUrl } from '../../host/doctor/model.ts';
import type { AwaitedMember } from '../../host/replaced.ts';
import { refusal } from './local-member.ts';
import type { OldCluster } from './old-data.ts';
import { parseReceipt, type Receipt, RECEIPT_AGE_MS_MAX, tagOfId, tagOfUrl } from './receipt.ts';

/** An old member with its receipt. */
export interface StoppedMember extends AwaitedMember {
  parsed: Receipt;
}

export interface Accounts {
  /** In the order of the receipts. */
  stopped: StoppedMember[];
  /** The old members that have neither a receipt nor `gone`. */
  missing: Member[];
  /** The names of the old members that the operator has called gone. */
  goneNames: string[];
}

interface Claims {
  stopped: readonly string[];
  gone: readonly string[];
}

const NEW_RECEIPT = 'Run etcdkit member stop on that host again, which prints a new one.';

const labelOf = ({ name, peerUrls }: Pick<Member, 'name' | 'peerUrls'>): string => name || peerUrls.join();

const isReceiptOf = ({ urlTag, memberTag }: Receipt, { id, peerUrls }: Member): boolean =>
  peerUrls.some((url) => tagOfUrl(url) === urlTag) || (id !== 0n && tagOfId(formatId(id)) === memberTag);

/** Throws `member.refused` for a receipt that is old or of no old member, and `usage` for an unknown member in `gone`. */
export function accountFor(old: OldCluster, { stopped: words, gone }: Claims, facts: DoctorFacts): Accounts {
  const others = `the other old members are ${joinWithAnd(old.peers.map(labelOf)) || 'none'}`;
  const isGone = (member: Member): boolean => gone.some((text) => isMemberCalled(member, text));
  const isKnown = (text: string): boolean =>
    [...old.peers, ...old.members].some((member) => isMemberCalled(member, text)) ||
    facts.peers.some(({ url }) => url === text);
  const stranger = gone.find((text) => !isKnown(text));
  if (stranger !== undefined)
    throw new UsageError('usage', `--gone ${stranger} names no old member; ${others}`);
  const hasMoved = !old.members.some(({ peerUrls }) => haveCommonUrl(peerUrls, facts.settings.peerUrls));
  const stopped = new Map<Member | string, StoppedMember>();
  for (const receipt of words.map((word) => word.trim())) {
    const parsed = parseReceipt(receipt);
    assertCurrent(parsed, facts);
    const member = old.peers.find((peer) => isReceiptOf(parsed, peer));
    const isOfCluster = old.clusterId !== undefined && parsed.clusterTag === tagOfId(formatId(old.clusterId));
    // A member can have joined after the end of this host's data.
    if (!member && !isOfCluster)
      throw refusal(
        'restore',
        `the receipt of ${parsed.name} is of another cluster; ${others}`,
        'Leave it out. If you have stopped that host by mistake, run etcdkit member start there.',
      );
    if (member && isGone(member))
      throw new UsageError('usage', `${labelOf(member)} has a receipt, so --gone cannot name it too`);
    if (stopped.has(member ?? parsed.name))
      throw new UsageError('usage', `there are two receipts of ${parsed.name}; pass only its latest`);
    const { name = parsed.name, peerUrls = [], isLearner = false } = member ?? {};
    // Its own data may not lead it to this host.
    const needsPeer = !isOfCluster || parsed.data !== 'whole' || hasMoved;
    stopped.set(member ?? parsed.name, {
      name: name || parsed.name,
      peerUrls,
      isLearner,
      receipt,
      needsPeer,
      parsed,
    });
  }
  const hasRun = ({ id }: Member): boolean => old.unstarted.every((member) => member.id !== id);
  const missing = old.peers
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .filter((member) => !stopped.has(member) && !isGone(member) && hasRun(member));
  return { stopped: [...stopped.values()], missing, goneNames: old.peers.filter(isGone).map(labelOf) };
}

function assertCurrent({ name, urlTag, timeMs }: Receipt, { settings }: DoctorFacts): void {
  const refuse = (problem: string, hint: string): RefusedError =>
    refusal('restore', `the receipt of ${name} ${problem}`, hint);
  if (settings.peerUrls.some((url) => tagOfUrl(url) === urlTag))
    throw refuse('is that of this host', 'Pass the receipts of the other hosts.');
  const ageMs = Date.now() - timeMs;
  if (ageMs > RECEIPT_AGE_MS_MAX) throw refuse('is older than an hour', NEW_RECEIPT);
  if (-ageMs > RECEIPT_AGE_MS_MAX) throw refuse('is from the future', `Correct the clocks. ${NEW_RECEIPT}`);
}

/** Throws `member.refused` if an old member, or any other cluster that this host knows, answers. */
export function assertSilent(old: readonly Member[], { peers }: DoctorFacts): void {
  const running = peers.find(({ reach }) => reach !== 'silent');
  if (!running) return;
  const listed = [...old, ...running.members].find(({ peerUrls }) => peerUrls.includes(running.url));
  throw refusal(
    'restore',
    `${listed?.name || running.url} still runs: ${running.url} answers`,
    'Run etcdkit member stop on its host, and pass the receipt that this prints.',
  );
}

/** Throws `member.refused` for a receipt whose host is unknown or out of reach. That host can have started or restored a cluster since. */
export function assertStillStopped(stopped: readonly StoppedMember[], { peers }: DoctorFacts): void {
  const unlisted = stopped.find(({ peerUrls }) => peerUrls.length === 0);
  if (unlisted)
    throw refusal(
      'restore',
      `this host does not know the address of ${unlisted.name}, so it cannot check that it is still stopped`,
      `Run etcdkit member restore on the host of ${unlisted.name}, with the receipts of all other hosts.`,
    );
  const unseen = stopped.find(({ peerUrls }) => {
    const asked = peers.filter(({ url }) => peerUrls.includes(url));
    return asked.length > 0 && !asked.some(({ isRefused }) => isRefused);
  });
  if (!unseen) return;
  throw refusal(
    'restore',
    `the host of ${unseen.name} is out of reach, so it may have run member restore or member start since its receipt`,
    `Bring that host back. If it will never start again, pass --gone ${unseen.name} in place of its receipt.`,
  );
}

export function describeGone(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  return [
    `the new cluster goes on without ${joinWithAnd(names)}: any later writes there are given up, and etcd must never start there with its old data`,
  ];
}

/** Returns the refusal that shows the whole route. `command` is the command line so far. */
export function missingReceipts(
  missing: readonly Member[],
  command: ShellText,
  notes: readonly string[],
): RefusedError {
  const names = joinWithAnd(missing.map(labelOf));
  const placeholders = missing.map(({ name }, at) =>
    option('stopped', `RECEIPT-OF-${/^[\w.-]+$/.test(name) ? name : at + 1}`),
  );
  const hint: Step[] = [
    ...notes.map((note) => step(note)),
    step(
      `on the ${missing.length > 1 ? 'hosts' : 'host'} of ${names}, run this, which prints a receipt`,
      sh`etcdkit member stop`,
    ),
    step(
      'then run this here, with --gone NAME in place of the receipt of a lost host',
      sh`${[command, placeholders]}`,
    ),
  ];
  return new RefusedError(
    'member.refused',
    `nothing was changed: the input is good, but ${names} must stop first`,
    { hint },
  );
}

function isOfHistory({ clusterTag, memberTag }: Receipt, { clusterId, members }: SourceRecord): boolean {
  if (clusterId !== undefined) return clusterTag === tagOfId(clusterId);
  return members.some(({ id }) => tagOfId(id) === memberTag);
}

/** `wal` is of the history of the source. */
export function placeReceipt(
  receipt: Receipt,
  source: SourceRecord,
  wal: EffectiveWal | undefined,
): WritePlace {
  const { data, lastWrite, clusterTag } = receipt;
  if (data === 'none') return 'kept';
  if (clusterTag === 0) return 'unknown';
  if (!isOfHistory(receipt, source)) return 'foreign';
  const found = lastWrite ? placeLastWrite(lastWrite, source, wal) : 'kept';
  return found === 'kept' && data === 'damaged' ? 'unknown' : found;
}

/** Returns a warning for each loss that the operator has accepted. Throws `member.refused` unless the rescue has every other write. */
export function judgeRescue(
  stopped: readonly StoppedMember[],
  placed: readonly WritePlace[],
  acceptLoss = false,
): string[] {
  const places = Map.groupBy(stopped, (_, at) => placed[at]);
  const [furthest] = (places.get('ahead') ?? []).toSorted(byLastWrite);
  if (furthest)
    throw new RefusedError('member.refused', `cannot rescue this member: ${furthest.name} has later writes`, {
      hint: [
        step('stop this member, which prints its receipt', sh`etcdkit member stop`),
        step(
          `then run etcdkit member restore on the host of ${furthest.name}, with the receipts of all other hosts`,
        ),
        step(`to give those writes up instead, pass --gone ${furthest.name} in place of its receipt`),
      ],
    });
  const describe = (members: readonly StoppedMember[] = [], problem: string): string[] =>
    members.map(({ name }) => `${name} ${problem}`);
  const doubts = [
    ...describe(places.get('foreign'), 'has data of another history'),
    ...describe(places.get('unknown'), 'may have later writes, because its last one cannot be checked'),
  ];
  if (doubts.length === 0 || acceptLoss) return doubts.map((doubt) => `${doubt}; its host keeps that data`);
  throw new RefusedError('member.refused', `cannot rescue this member: ${doubts.join('; ')}`, {
    hint: 'if that data is the current one, run etcdkit member restore on its host; otherwise --accept-loss gives it up',
  });
}

function byLastWrite({ parsed: a }: StoppedMember, { parsed: b }: StoppedMember): number {
  return b.lastWrite!.term - a.lastWrite!.term || b.lastWrite!.index - a.lastWrite!.index;
}

/** Returns a sentence for each member of which the restore of a backup gives something up, and the members whose end is known. */
export function describeGivenUp(
  stopped: readonly StoppedMember[],
  source: SourceRecord,
): { sentences: string[]; knownNames: string[] } {
  const withData = stopped.filter(({ parsed }) => parsed.data !== 'none' && parsed.clusterTag !== 0);
  const own = withData.filter(({ parsed }) => isOfHistory(parsed, source));
  const known = own.filter(({ parsed }) => parsed.revision !== undefined);
  const [furthest] = known.toSorted((a, b) => b.parsed.revision! - a.parsed.revision!);
  const count = (furthest?.parsed.revision ?? 0) - source.revision;
  const foreign = withData.filter((member) => !own.includes(member)).map(({ name }) => name);
  const sentences = [
    count > 0
      ? `the restore gives up as many as ${plural(count, 'revision')} that ${furthest!.name} has after ${source.revision}`
      : [],
    foreign.length > 0
      ? `the restore gives up all data of ${joinWithAnd(foreign)}, which is of another history`
      : [],
  ];
  return { sentences: sentences.flat(), knownNames: known.map(({ name }) => name) };
}
