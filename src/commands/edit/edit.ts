/**
 * `edit`: writes a changed backup of a backup or a stopped member. The input is never changed.
 *
 * Raft does not know of the changes, so the result starts a new history: every member must be restored from it. Its
 * origin record keeps the WAL of the old history from being applied to it.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Source } from '../../base/fs/source.ts';
import { sh, type ShellText } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { recoverCommand, restoreCommand, restorePartCommand } from '../../check/advice.ts';
import { findBackupTimeMs, findDataTimeMs } from '../../backups/age.ts';
import { HistoryCheck } from '../../check/history.ts';
import { readKubeNeeds } from '../../check/kube-needs.ts';
import { checkSize } from '../../check/database.ts';
import { assertSchema } from '../../check/small-buckets.ts';
import { CorruptError, type ErrorCode, RefusedError, throwDamage, UsageError } from '../../errors.ts';
import { TRAILER_SIZE } from '../../format/backup/trailer.ts';
import { SNAP_DIRECTORY } from '../../format/datadir.ts';
import { formatId } from '../../format/ids.ts';
import { alarmName } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../context.ts';
import { type OpenedInput, openInput } from '../../input/input.ts';
import { isLocalDirectory } from '../../input/operand.ts';
import { runningMember } from '../../datadir/assert-stopped.ts';
import { findUnsupportedVersion } from '../../datadir/data-version.ts';
import { memberAround } from '../../datadir/locate.ts';
import { describePeers } from '../../datadir/membership.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { describeV2Keys } from '../../datadir/v2-data.ts';
import { auditResult } from '../../recovery/audit/audit.ts';
import { groupByUncertainty } from '../../recovery/evidence/losses.ts';
import { describeDisputed, DISPUTED_REMEDY } from '../../state/uncertain-requests.ts';
import { Applier } from '../../store/apply/applier.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { GatheredLeaves } from '../../store/backend/gathered-leaves.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { assertUnchanged, openDatabase } from '../../store/database.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { BOLT_DRY_RUN, rewrite, viewSource } from '../../store/rewrite.ts';
import { BUCKETS } from '../../store/schema/buckets.ts';
import {
  assertOriginKnown,
  describeOriginDoubts,
  encodeOrigin,
  ORIGIN_KEY,
  originOf,
} from '../../store/schema/origin.ts';
import { hasCorruptAlarm } from '../../store/schema/state.ts';
import { OutputFile } from '../../output/file.ts';
import { detectOutputForm } from '../../output/name.ts';
import { describeLosses } from '../../recovery/recover-summary.ts';
import { writeBackup } from '../../output/write-backup.ts';
import { keyText } from '../../base/text/key-text.ts';
import type { RunOptions, Warned } from '../../ui/options.ts';
import { checkedSource } from '../../output/rewrite/checked-copy.ts';
import { step } from '../../base/text/step.ts';
import { type MemberPlan, planMember } from '../../state/member-state.ts';
import { replayFinalCluster } from '../../datadir/reader.ts';
import { buildMemberState } from '../../datadir/member-state.ts';
import { readUsableSnaps } from '../../datadir/snap-reader.ts';
import { type ChangeOptions, readChanges } from './change-options.ts';
import { type EditChanges, makeChanges } from './changes.ts';
import { describeSourceDoubt, selectPart } from './part.ts';

/** The options of `edit`. */
export interface EditOptions extends RunOptions, ChangeOptions {
  /** Path of the backup to create. It must not exist, and `.gz` or `.zst` compresses it. A dry run needs none. */
  output?: string | undefined;
  /** WAL directory of the input, if it is outside its data directory. */
  walDir?: string | undefined;
  /** Reports the result without writing it. */
  dryRun?: boolean | undefined;
  /**
   * Edits a member even if the result may lack writes: its v2 keys, disputed transactions, or those after its removal.
   */
  acceptLoss?: boolean | undefined;
}

type FileOptions = Omit<EditOptions, keyof ChangeOptions>;

/** The result of `edit`. */
export interface EditResult extends Warned {
  /** The input, as it was given. */
  path: string;
  /** The new backup. */
  output: string | null;
  /** Whether nothing was written. */
  dryRun: boolean;
  /** One line for each change. */
  changes: string[];
  /** The first few keys that were deleted. */
  deletedKeys: Array<{
    /** The key as text, with escapes if it is binary. */
    key: string;
    /** The exact bytes of the key. */
    keyBase64: string;
  }>;
  /** Number of all deleted keys. */
  deletedCount: number;
  /** The losses that were accepted, and other remarks. */
  notes: string[];
  /** Index of the last WAL entry that the result includes. */
  consistentIndex: number;
  /** Revision of the result. */
  revision: number;
  /** Size of the old database. */
  sizeBeforeBytes: number;
  /** Size of the new backup, before compression. */
  sizeBytes: number;
  /** Hash of the keys, as `hashkv` computes it. */
  hashKv: number;
  /** Set if the result is a part, which has only the keys with this prefix. */
  prefix: string | null;
  /** The command that restores all members from the result, or the keys of a part. Empty for a dry run. */
  next: ShellText[];
  /** Duration of the work. */
  tookMs: number;
}

/** The state that the changes are made to. */
interface Original extends Disposable {
  rows: Overlay;
  /** The database under `rows`. */
  source: Source;
  /** Returns the time of the last write, or Infinity if it is unknown. */
  findTimeMs(): Promise<number>;
  /** One sentence for each loss that the operator has accepted. */
  losses: string[];
  notes: string[];
  warnings: string[];
  assertUnchanged(): void;
}

const DELETED_KEYS_SHOWN = 10;
const HISTORY_NOTE =
  'deleted values stay in the history and use space; --compact without a revision drops them';

/**
 * Writes a backup of the input with the changes, and returns after it is verified and committed. Throws `edit.rejected`
 * if a change is not possible, `edit.in-place` for a member without `output`, `v2store.custom-content` for a member
 * with v2 keys, `recover.loss` if writes may be lost, `lock.held` for a running member, and `CorruptError` if the input
 * is damaged.
 */
export async function edit(path: string, options: EditOptions, context: Context): Promise<EditResult> {
  // A wrong output fails before the operator is asked for a password.
  planOutput(path, options, context);
  return await editDatabase(path, { ...options, changes: await readChanges(options) }, context);
}

/** Like {@link edit}, for changes that are already parsed. */
export async function editDatabase(
  operand: string,
  options: FileOptions & { changes: EditChanges },
  context: Context,
): Promise<EditResult> {
  const { output = null, walDir, dryRun = false } = options;
  context.expectPhases?.(3);
  const file = planOutput(operand, options, context);
  using input = await openInput(operand, { walDir }, context);
  input.assertSound();

  const began = performance.now();
  const { name: path, files } = input;
  const isMember = files.memberDir !== undefined;
  if (input.isLocked()) throw runningMember(files.database);
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('editing') });
  using original = await (isMember ? openMember(input, options, pacer) : openBackup(input, pacer));
  if (!options.acceptLoss) {
    assertNoLoss(
      'recover.loss',
      original.losses[0],
      `edit ${memberAround(input.path) ?? 'its data directory'}`,
    );
    assertOriginKnown(path, schemaOfView(original.rows, original.source.name));
  }
  const { rows, ...changed } = await change(original, options.changes, {
    ageSeconds: options.changes.revokeLeases?.includes('expired') ? await readAge(original) : undefined,
    pacer,
  });

  const sizeBeforeBytes = original.source.size;
  const source = viewSource(rows, sizeBeforeBytes);
  const isWritten = file !== undefined && !dryRun;
  const { sizeBytes, hash } = isWritten
    ? await file.write(async (staged) => {
        const written = await writeBackup(
          { open: () => source, inputBytes: sizeBeforeBytes },
          staged,
          context,
        );
        using result = openDatabase(staged.temporary);
        const hashed = await hashKv(result.bolt, { revision: 0, pacer });
        original.assertUnchanged();
        return { sizeBytes: written.sizeBytes, hash: hashed.hash };
      })
    : await measure(rows, original, pacer);
  const next = isWritten ? planNext(output!, changed.prefix, isMember ? [path] : []) : [];
  const tookMs = Math.round(performance.now() - began);
  return { path, output, dryRun, ...changed, sizeBeforeBytes, sizeBytes, hashKv: hash, next, tookMs };
}

function planNext(output: string, prefix: string | null, oldDirs: string[]): ShellText[] {
  const name = detectOutputForm(output) === 'stdout' ? 'FILE' : output;
  return [prefix === null ? restoreCommand(name, oldDirs) : restorePartCommand(name, prefix)];
}

/** Returns the size and the hash that the result would have. */
async function measure(
  rows: Overlay,
  original: Original,
  pacer: Pacer,
): Promise<{ sizeBytes: number; hash: number }> {
  const { source } = original;
  const { sizeBytes } = await rewrite(viewSource(rows, source.size), undefined, BOLT_DRY_RUN, pacer);
  const leaves = new GatheredLeaves(rows, { name: 'the edited database', buckets: BUCKETS });
  const { hash } = await hashKv(leaves, { revision: 0, pacer });
  original.assertUnchanged();
  return { sizeBytes: sizeBytes + TRAILER_SIZE, hash };
}

/** Returns the output, which a dry run may lack. Creates nothing, and throws if it is unusable. */
function planOutput(
  path: string,
  { output, walDir, dryRun }: FileOptions,
  context: Context,
): OutputFile | undefined {
  if (output !== undefined) return new OutputFile(output, { inputs: [path, walDir ?? path] }, context);
  if (dryRun) return undefined;
  if (isLocalDirectory(path)) throw inPlaceError(path);
  throw new UsageError('usage.arguments', 'edit needs --output, or --dry-run');
}

function inPlaceError(dataDir: string): RefusedError {
  const steps = [
    step(
      'stop etcd on all members, copy their data directories to one host, and find the newest',
      sh`etcdkit compare DIR...`,
    ),
    step('edit the newest, with the changes of this command', sh`etcdkit edit NEWEST -o edited.db CHANGES`),
    step('restore all members from the result', restoreCommand('edited.db', ['NEWEST'])),
  ];
  return new RefusedError(
    'edit.in-place',
    `cannot edit ${dataDir} in place: raft would not know of the edit`,
    { hint: steps },
  );
}

async function openBackup(input: OpenedInput, pacer: Pacer): Promise<Original> {
  const { files, level } = input;
  const database = openDatabase(files.database);
  let history: HistoryCheck;
  try {
    checkSize(database, throwDamage);
    await assertSchema(database, pacer);
    history = new HistoryCheck(database.bolt);
    await rewrite(checkedSource(database, history), undefined, BOLT_DRY_RUN, pacer);
  } catch (error) {
    database.close();
    throw error;
  }
  const isBackup = database.trailer !== undefined && !level;
  return {
    rows: new Overlay(new BoltView(database.source)),
    source: database.source,
    async findTimeMs() {
      const kubernetes = await readKubeNeeds(history.kubernetes.traces, new BoltView(database.source), {
        pacer,
      });
      return findDataTimeMs(findFileTimeMs(input, files.database), kubernetes);
    },
    losses: isBackup ? [] : ['a database without its WAL can lack the last writes'],
    notes: [],
    warnings: [],
    assertUnchanged: () => assertUnchanged(database),
    [Symbol.dispose]: () => database.close(),
  };
}

async function openMember(input: OpenedInput, { acceptLoss }: FileOptions, pacer: Pacer): Promise<Original> {
  const member = await planMember(input, { keepTail: true }, pacer);
  try {
    assertEditable(member, input);
    const { plan, facts, wal, database } = member;
    const audit = await auditResult(plan.claim, [input], { facts, disk: input.context.disk });
    const rows = new Overlay(plan.rows);
    const schema = schemaOfView(new BoltView(database.source), database.path);
    const unproven = describeLosses({ ...audit, affected: groupByUncertainty(audit.keys) });
    const snapDir = join(input.files.memberDir!, SNAP_DIRECTORY);
    const members =
      replayFinalCluster(buildMemberState(schema, wal, readUsableSnaps(snapDir, input.context.log)))
        ?.members ?? schema.members;
    const former = schema.members.filter(({ id }) => members.every((other) => other.id !== id));
    for (const { id } of former) rows.delete('members', Buffer.from(formatId(id)));
    const v2 = describeV2Keys({ name: input.name, snapDir, wal }, input.context.log);
    const isRemoved = members.every(({ id }) => id !== wal.reader.metadata?.nodeId);
    const removal = `${input.name} is not a member of its cluster, so it lacks the later writes`;
    const version = findUnsupportedVersion(schema, wal);
    const unknownRules = version && `etcd ${version} wrote the WAL, and its rules are unknown`;
    if (!acceptLoss) {
      assertNoLoss('recover.loss', unknownRules, 'upgrade the cluster');
      assertNoLoss('v2store.custom-content', v2, 'move the keys to the v3 API');
      assertNoLoss('recover.loss', plan.replay && describeDisputed(plan.replay), DISPUTED_REMEDY);
      assertNoLoss('recover.loss', isRemoved ? removal : undefined, 'edit a current member');
      assertNoLoss('recover.loss', unproven[0], 'recover all members with --keep-tail, and edit the result');
    }
    const losses = [...unproven, ...(isRemoved ? [removal] : [])];
    return {
      rows,
      source: database.source,
      findTimeMs: async () => findFileTimeMs(input, wal.segments.at(-1)!.path),
      losses,
      notes: [...member.warnings, ...member.notes],
      warnings: describePeers(members.length),
      assertUnchanged: () => member.assertUnchanged(),
      [Symbol.dispose]: () => member[Symbol.dispose](),
    };
  } catch (error) {
    member[Symbol.dispose]();
    throw error;
  }
}

function assertEditable({ plan, damage: [damage] }: MemberPlan, { name, walDir }: OpenedInput): void {
  // The audit judges the end of the WAL, whose loss the operator can accept.
  if (plan.claim.source?.kind === 'live' && !plan.obstacle) return;
  throw new CorruptError(damage?.code ?? 'log.start', damage?.message ?? `${name} has no usable database`, {
    where: damage?.where ?? { file: name },
    hint: step(
      'recover it, and edit the result',
      sh`${recoverCommand(name, walDir)} --keep-tail -o rescued.db`,
    ),
  });
}

function assertNoLoss(code: ErrorCode, loss: string | undefined, remedy: string): void {
  if (loss !== undefined) throw new RefusedError(code, loss, { hint: `${remedy}, or pass --accept-loss` });
}

/** No etcd 3 has written a file before this time. Reproducible archives, such as bundles, give their files an earlier one. */
const FIRST_RELEASE_MS = Date.UTC(2016, 0);

/** Returns Infinity if the time is unknown. `newestPath` is the file of the input that was written last. */
function findFileTimeMs(
  { name, manifest, isUnpacked, archivePath }: OpenedInput,
  newestPath: string,
): number {
  if (manifest) return Date.parse(manifest.takenAt);
  const isStream = isUnpacked && archivePath === undefined;
  const fileMs = isStream ? 0 : statSync(newestPath).mtimeMs;
  const modifiedMs = fileMs > FIRST_RELEASE_MS ? fileMs : Infinity;
  return findBackupTimeMs({ path: name, modifiedMs }, Date.now()) ?? Infinity;
}

/** Returns the seconds since the last write to the input, or undefined if its time is unknown. */
async function readAge(original: Original): Promise<number | undefined> {
  const timeMs = await original.findTimeMs();
  return Number.isFinite(timeMs) ? (Date.now() - timeMs) / 1000 : undefined;
}

/** Makes the changes in memory, and adds the origin record. */
async function change(
  { rows: whole, source, losses, notes, warnings }: Original,
  wanted: EditChanges,
  { ageSeconds, pacer }: { ageSeconds: number | undefined; pacer: Pacer },
): Promise<
  Pick<
    EditResult,
    | 'changes'
    | 'deletedKeys'
    | 'deletedCount'
    | 'notes'
    | 'warnings'
    | 'consistentIndex'
    | 'revision'
    | 'prefix'
  > & { rows: Overlay }
> {
  const schema = schemaOfView(whole, source.name);
  const keys = await MvccStore.open(whole, pacer);
  keys.pending?.finish();
  const applier = new Applier(whole, keys, { hasTerm: schema.term !== undefined });
  const revisionBefore = keys.revision;
  const deletedKeys: string[] = [];
  let deletedCount = 0;
  keys.onRevision = (_, deletions) => {
    deletedCount += deletions.length;
    deletedKeys.push(...deletions.slice(0, DELETED_KEYS_SHOWN - deletedKeys.length).map(({ key }) => key));
  };
  const changes = makeChanges(wanted, { applier, rows: whole, ageSeconds });
  const part =
    wanted.keepPrefix === undefined ? undefined : selectPart(wanted.keepPrefix, { rows: whole, keys });
  const rows = part?.rows ?? whole;

  const { revision } = keys;
  const earlier = originOf(schema, revisionBefore);
  // Both prefixes begin a kept key, so the longer one lies within the other.
  const prefix = wanted.keepPrefix?.startsWith(earlier?.prefix ?? '') ? wanted.keepPrefix : earlier?.prefix;
  const facts = {
    command: 'edit',
    // The other sentences can name keys from outside the part.
    changes: part ? [part.line] : [...(earlier?.changes ?? []), ...losses, ...changes],
    isLossy: earlier?.isLossy || losses.length > 0,
    doubt: part ? describeSourceDoubt(schema, earlier) : earlier?.doubt,
    prefix,
  };
  const result = schemaOfView(rows, source.name);
  const origin = encodeOrigin(facts, { ...schema, members: result.members, revision });
  rows.put('meta', Buffer.from(ORIGIN_KEY), origin);
  const keepsDeleted = !part && revision > Math.max(revisionBefore, keys.compactRevision);
  const alarms = [...new Set(result.alarms.map(({ alarm }) => alarmName(alarm)))];
  return {
    rows,
    prefix: prefix ?? null,
    changes: part ? [part.line] : changes,
    deletedKeys: deletedKeys.map((key) => ({
      key: keyText(key),
      keyBase64: Buffer.from(key, 'latin1').toString('base64'),
    })),
    deletedCount,
    notes: [...notes, ...(keepsDeleted ? [HISTORY_NOTE] : [])],
    warnings: [
      ...losses,
      ...warnings,
      ...describeOriginDoubts(earlier),
      ...(part && hasCorruptAlarm(schema) ? [`the part is in doubt: ${facts.doubt}`] : []),
      ...alarms.map((alarm) => `alarm ${alarm} stays active; --disarm clears it`),
    ],
    consistentIndex: applier.consistentIndex,
    revision,
  };
}
