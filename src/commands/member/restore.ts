/**
 * `member restore`: makes this host the first member of a new cluster, which the other hosts then join. It writes and
 * verifies the data of a backup before it stops etcd. A rescue stops etcd first, so that it misses no write. The exchange
 * is that of `member install`.
 */
import { join, resolve } from 'node:path';
import { isThere } from '../../base/fs/directory.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { joinWithAnd } from '../../base/text/humanize.ts';
import { option, type ShellText } from '../../base/text/shell.ts';
import { listSteps, renderList, type Step, step } from '../../base/text/step.ts';
import { LOGIN_ADVICE, memberRestoreCommand } from '../../check/advice.ts';
import { describeLeasedKeys } from '../../check/leases.ts';
import type { Context } from '../../context.ts';
import type { SourceRecord } from '../../datadir/source-record.ts';
import { readMemberSummary } from '../../datadir/summary.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import { formatUntil } from '../../recovery/evidence/until-text.ts';
import { flagText } from '../../ui/flags.ts';
import { readUntil } from '../../ui/until.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { describeOtherCa, hasOtherCa, readApiServerKeys } from '../../host/api-server-files.ts';
import { KEPT_PREFIX } from '../../host/doctor/gather/nearby.ts';
import { isExpectedData } from '../../host/doctor/model.ts';
import { dataPlaceOf, runsInContainer } from '../../host/host.ts';
import { type AwaitedMember, describeJoins, listUnjoined, readRestoreRecord } from '../../host/replaced.ts';
import { sharingInputs } from '../../input/input.ts';
import { assertSpace } from '../../output/member-target.ts';
import {
  assertControllable,
  describePlan,
  describeStop,
  isStarted,
  START_STEP,
  startAndWait,
} from './control.ts';
import { assertHostReady, assertQuota, assertRoomFor, readRestoredDirectory } from './install-checks.ts';
import { Installation } from './install.ts';
import { carryOut, LocalMember, refusal } from './local-member.ts';
import { countOldMembers, findCurrentData, isEmptyCluster, type OldFiles } from './old-data.ts';
import { isSameEnd, parseReceipt } from './receipt.ts';
import { compareOldData } from './rescue-check.ts';
import { restoreAlone, type RestoredData, stagingPathOf } from './restore-data.ts';
import {
  accountFor,
  type Accounts,
  assertSilent,
  assertStillStopped,
  describeGivenUp,
  describeGone,
  judgeRescue,
  missingReceipts,
  type StoppedMember,
} from './stopped-members.ts';
import type { MemberRestoreOptions, MemberRestorePlan, MemberRestoreResult, MemberStep } from './types.ts';

const REFUSAL = { start: 'cannot restore this member', override: '--accept-loss gives that up' };
const USERS_NOTE =
  'the data has users, so the joins need its root password; if that is lost, first set another one with etcdkit edit --password';

type Options = MemberRestoreOptions & {
  /** Returns the command line. */
  fromCommand?: { repeat(): ShellText };
};

/** Throws `member.refused`, `member.deadline`, and `host.` errors, and like `restore` for its input. */
export async function memberRestore(options: Options, context: Context): Promise<MemberRestoreResult> {
  options.stopped?.forEach(parseReceipt);
  const member = new LocalMember(options, context);
  member.mayHaveStoppedPeers = true;
  assertControllable(member, 'restore');
  await using sharing = sharingInputs(context);
  return await carryOut(new Restoration(member, options, sharing), options, context);
}

class Restoration {
  readonly #member: LocalMember;
  readonly #options: Options;
  readonly #context: Context;
  /** The backup and its point, as the records name them. */
  readonly #source: string;
  /** The point. A time is absolute, so that the plan and the run mean the same one. */
  readonly #until: string | undefined;
  #accounts: Accounts = { stopped: [], missing: [], goneNames: [] };
  #oldPeers: readonly Member[] = [];
  /** The dry run of the plan. A confirmation does not repeat it. */
  #checked: RestoredData | undefined;
  #plan!: MemberRestorePlan;

  constructor(member: LocalMember, options: Options, context: Context) {
    const { backup } = options;
    this.#member = member;
    this.#options = options;
    this.#context = context;
    const until = readUntil(options, context.notice);
    if (until && backup === undefined) throw new UsageError('usage', `${flagText('until')} needs a backup`);
    this.#until = until && formatUntil(until);
    const path = backup !== undefined && isThere(backup) ? resolve(backup) : backup;
    this.#source = [path, this.#until].filter(Boolean).join(' until ');
  }

  lock(): Promise<Disposable | undefined> {
    return this.#member.lock();
  }

  async plan(): Promise<MemberRestorePlan> {
    await this.#member.look({ isQuick: true });
    return (this.#plan = (await this.#planSecondRun()) ?? (await this.#planRestore()));
  }

  /** Returns undefined unless the same command has put the data in place already. */
  async #planSecondRun(): Promise<MemberRestorePlan | undefined> {
    const member = this.#member;
    const { facts } = member.model;
    const { awaited = [], source } = readRestoreRecord(member.host, facts.store.clusterId) ?? {};
    const receipts = new Set(this.#options.stopped?.map((word) => word.trim()));
    const isUnfinished = isExpectedData(facts) && facts.host.stop!.purpose === 'install';
    const hasSameReceipts = receipts.size > 0 && awaited.every(({ receipt }) => receipts.has(receipt));
    if (source !== this.#source || !(isUnfinished || (hasSameReceipts && awaited.length > 0)))
      return undefined;
    await member.look({ further: awaited.flatMap(({ peerUrls }) => peerUrls) });
    const unjoined = listUnjoined(awaited, member.model.members);
    if (!isUnfinished && unjoined.length === 0)
      throw new RefusedError(
        'member.refused',
        'nothing was restored: this command has run before, and all hosts have joined',
        {
          hint: 'to restore again, run etcdkit member stop on the other hosts, and pass their new receipts',
        },
      );
    const steps = (await isStarted(member)) ? [] : [START_STEP];
    if (steps.length > 0) member.assertAllowed('start');
    const notes = ['this command has restored the member before'];
    const joinSteps = this.#describeJoins(unjoined, facts.store.hasUsers);
    return { ...describePlan(member, steps, { notes }), joinSteps };
  }

  async #planRestore(): Promise<MemberRestorePlan> {
    const member = this.#member;
    const input = this.#findInput();
    assertHostReady(member.model.facts, 'restore');
    member.assertAllowed(typeof input === 'string' ? 'install' : 'rescue-here', 'restore');
    const data = (this.#checked ??= await this.#restore(input, { isDryRun: true }));
    await this.#account(data.source);
    const { stopped, missing, goneNames } = this.#accounts;
    const { result, isAuthEnabled } = data;
    const hasJoins = stopped.length + missing.length > 0;
    if (hasJoins && runsInContainer(member.host))
      throw refusal(
        'restore',
        'a container cannot change its own list of members, so the others could not join',
        'Run etcdkit restore with --all-members, and follow its steps.',
      );
    assertSpace(result.space);
    assertRoomFor(dataPlaceOf(member.host), result.sizeBytes, {
      freeBytes: member.model.facts.host.freeBytes,
      verb: 'restore',
    });
    assertQuota(member.host, result, 'restore');
    const { warnings, notes } = await this.#describeLoss(data);
    if (member.host.kind === 'kubeadm' && hasOtherCa(member.host.root, result.kubernetes ?? undefined))
      warnings.push(describeOtherCa(member.host.root));
    const allWarnings = renderList([...listSteps(result.warnings), ...warnings, ...describeGone(goneNames)]);
    const users = isAuthEnabled && hasJoins ? [USERS_NOTE] : [];
    if (missing.length > 0) {
      for (const warning of allWarnings) this.#context.notice?.(`Warning: ${warning}`);
      throw missingReceipts(missing, this.#repeat(), users);
    }
    assertSilent(this.#oldPeers, member.model.facts);
    assertStillStopped(stopped, member.model.facts);
    const plan = describePlan(member, this.#listSteps(data), {
      notes: [...notes, ...describeLeasedKeys(result.leasedKeyCount), ...users],
      warnings: allWarnings,
    });
    return { ...plan, absentNames: [], joinSteps: this.#describeJoins(stopped, isAuthEnabled) };
  }

  get #oldUrls(): string[] {
    return this.#oldPeers.flatMap(({ peerUrls }) => peerUrls);
  }

  /** Finds the old members, asks them, and matches them with the receipts. */
  async #account(source: SourceRecord): Promise<void> {
    const { stopped = [], gone = [] } = this.#options;
    const old = await countOldMembers(this.#member, { source, others: [] }, this.#context);
    this.#oldPeers = old.peers;
    const { facts } = this.#member.model;
    const isAsked = this.#oldUrls.every((url) => facts.peers.some((peer) => peer.url === url));
    if (!isAsked) await this.#member.look({ isQuick: true, further: this.#oldUrls });
    this.#accounts = accountFor(old, { stopped, gone }, this.#member.model.facts);
  }

  #findInput(): string | OldFiles {
    const input = this.#options.backup ?? findCurrentData(this.#member);
    if (typeof input === 'string' || (input && !isEmptyCluster(readMemberSummary(input)))) return input;
    const { backupDir } = this.#member.model.facts.host;
    const backups = backupDir === undefined ? '' : ` This host has backups in ${backupDir}.`;
    throw refusal(
      'rescue',
      'it has no keys',
      `Run this on a host that has its data, or name a backup.${backups}`,
    );
  }

  #restore(input: string | OldFiles, { isDryRun }: { isDryRun: boolean }): Promise<RestoredData> {
    const { stopped = [], acceptLoss } = this.#options;
    return restoreAlone(
      this.#member,
      { input, until: this.#until, receipts: stopped.map(parseReceipt), acceptLoss, isDryRun },
      this.#context,
    );
  }

  #judgeReceipts({ source, places }: RestoredData): string[] {
    if (!source.isRescue) return [];
    const { stopped } = this.#accounts;
    const { host, model } = this.#member;
    // The restore that has made this cluster has judged the data of the hosts that have not joined yet.
    const judged = (readRestoreRecord(host, model.facts.store.clusterId)?.awaited ?? []).map(({ receipt }) =>
      parseReceipt(receipt),
    );
    const wasJudged = ({ parsed }: StoppedMember): boolean =>
      judged.some((known) => known.urlTag === parsed.urlTag && isSameEnd(known, parsed));
    const current = places.map((place, at) => (wasJudged(stopped[at]!) ? 'kept' : place));
    return judgeRescue(stopped, current, this.#options.acceptLoss);
  }

  /** The plan of a backup always says what is given up, or that this is unknown. */
  async #describeLoss(data: RestoredData): Promise<Record<'warnings' | 'notes', string[]>> {
    const { source } = data;
    const doubts = this.#judgeReceipts(data);
    if (this.#options.backup === undefined) return { warnings: [...doubts], notes: [] };
    const place = dataPlaceOf(this.#member.host);
    const isWiped = findCurrentData(this.#member) === undefined;
    const comparison = { source, acceptLoss: this.#options.acceptLoss, isWiped, refusal: REFUSAL };
    const own = await compareOldData(place, comparison, this.#context);
    if (source.isRescue) return { warnings: [...own, ...doubts], notes: [] };
    const { sentences, knownNames } = describeGivenUp(this.#accounts.stopped, source);
    const warnings = [...own, ...sentences];
    // Data that an earlier command has set aside does not show how far the cluster has come.
    if (sentences.length > 0 || (own.length > 0 && !isWiped)) return { warnings, notes: [] };
    const { store, settings } = this.#member.model.facts;
    const names = [...(store.hasKeys ? [settings.name] : []), ...knownNames];
    const after = `after revision ${source.revision}`;
    return names.length > 0
      ? { warnings, notes: [`the data of ${joinWithAnd(names)} has no write ${after}`] }
      : { warnings: [...warnings, `it is unknown which writes ${after} the restore gives up`], notes: [] };
  }

  #listSteps({ result }: RestoredData): MemberStep[] {
    const { backup } = this.#options;
    const { dataDir } = dataPlaceOf(this.#member.host);
    const source =
      backup === undefined ? "this member's data" : `${result.path}, at revision ${result.revision},`;
    const write = { id: 'write', text: `write a cluster of one member from ${source} beside the old data` };
    const stop = describeStop(this.#member);
    return [
      ...(backup === undefined ? [stop, write] : [write, stop]),
      { id: 'move-aside', text: `keep any old data as ${join(dataDir, KEPT_PREFIX)}TIME` },
      { id: 'put-in-place', text: 'put the new data in its place' },
      START_STEP,
    ];
  }

  #describeJoins(awaited: readonly AwaitedMember[], needsLogin: boolean | undefined): Step[] {
    const joins = describeJoins(awaited, this.#member.model.facts.settings);
    return [...(needsLogin && joins.length > 0 ? [step(`on each host, ${LOGIN_ADVICE}`)] : []), ...joins];
  }

  #repeat(): ShellText {
    const { fromCommand, backup, stopped = [], gone = [] } = this.#options;
    const flags = [
      ...(this.#until === undefined ? [] : [option('until', this.#until)]),
      ...stopped.map((word) => option('stopped', word)),
      ...gone.map((name) => option('gone', name)),
    ];
    return fromCommand?.repeat() ?? memberRestoreCommand(backup, flags);
  }

  async run(): Promise<MemberRestorePlan> {
    const member = this.#member;
    const { steps, notes, warnings, joinSteps } = this.#plan;
    member.setDeadline(this.#options.deadline);
    if (steps[0] === START_STEP) {
      this.#options.onStep?.(START_STEP);
      await startAndWait(member);
    } else await this.#restoreAndInstall();
    return { ...describePlan(member, steps, { notes, warnings }), joinSteps };
  }

  async #restoreAndInstall(): Promise<void> {
    const [member, context] = [this.#member, this.#context];
    const begun = new Set<string>();
    const onStep = ({ id }: Pick<MemberStep, 'id'>): void => {
      const planned = this.#plan.steps.find((one) => one.id === id);
      if (planned && !begun.has(id)) this.#options.onStep?.(planned);
      begun.add(id);
    };
    if (this.#options.backup === undefined) {
      onStep({ id: 'stop' });
      await member.stop('stop');
      await member.look({ isQuick: true, further: this.#oldUrls });
    }
    onStep({ id: 'write' });
    member.makeDataDirectory();
    member.assertTrustedPaths();
    const staging = stagingPathOf(member);
    removeTree(context.disk, staging);
    using held = new DisposableStack();
    held.defer(() => removeTree(context.disk, staging));
    const data = await this.#restore(this.#findInput(), { isDryRun: false });
    this.#judgeReceipts(data);
    const keys = member.host.kind === 'kubeadm' ? readApiServerKeys(member.host.root) : undefined;
    const restored = await readRestoredDirectory(data.result.members[0]!.dataDir!, context, keys?.keyring);
    const awaited = this.#accounts.stopped.map(({ name, peerUrls, isLearner, receipt, needsPeer }) => ({
      name,
      peerUrls,
      isLearner,
      receipt,
      needsPeer,
    }));
    const restore = { source: this.#source, awaited, oldUrls: this.#oldUrls };
    const installation = new Installation(
      member,
      restored,
      { ...this.#options, path: staging, keys, restore, onStep },
      context,
    );
    await installation.plan();
    await installation.run();
  }
}
