/**
 * The first pass of `bundle create`: verifies the input, selects its files and builds the manifest. The second pass
 * checks the files against that manifest while it writes them.
 */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { render } from '../../base/text/render.ts';
import { openFile } from '../../base/fs/source.ts';
import { type PendingDigest, startSha256 } from '../../base/hash/sha256.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { assertKnownVersion } from '../../check/outcome.ts';
import { checkFacts, hashFacts } from '../../check/manifest-facts.ts';
import type { VerifyReport } from '../../check/report.ts';
import { listVerifyWarnings } from '../../check/verdict-text.ts';
import { verify } from '../../check/verify.ts';
import { CorruptError, ignoreDataError, isDataError } from '../../errors.ts';
import { listSegments } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import type { OpenedInput } from '../../input/input.ts';
import {
  BACKUP_PART_NAME,
  type BundleCut,
  type BundleDamage,
  type BundleHash,
  type BundleKind,
  type BundlePart,
  DAMAGE_MAX,
  type Manifest,
} from '../../input/manifest.ts';
import { listRenamedSegments } from '../../input/member-files.ts';
import { existsLocally } from '../../input/operand.ts';
import { findUnsupportedVersion } from '../../datadir/data-version.ts';
import {
  chooseMemberFiles,
  listLaterSnaps,
  summarizeWal,
  type WalSummary,
} from '../../datadir/needed-files.ts';
import { type InputPaths, recognise } from '../../datadir/paths.ts';
import { readSchemaLeniently } from '../../datadir/schema-reader.ts';
import { type SchemaState, schemaVersionOf } from '../../store/schema/state.ts';
import { hashkvCommand } from '../hashkv/command.ts';
import { changedWhileRead } from '../../store/database.ts';
import { step } from '../../base/text/step.ts';

export interface ManifestOptions {
  path: string;
  walDir?: string | undefined;
  /** Name of the input in messages. It differs from `path` if `path` is a temporary copy. */
  name: string;
  /** For a copy of a running member, the end of each WAL segment that was not copied, by segment name. */
  cuts?: ReadonlyMap<string, BundleCut> | undefined;
  /** Whether to accept a damaged input and record the damage in the manifest. */
  acceptLoss: boolean;
  /** The open input that `path` belongs to. It carries findings that checking the unpacked files may not reveal. */
  opened: OpenedInput | undefined;
  madeWith: string;
  madeAt: Date | undefined;
}

/** A part, and the file it is read from. */
export interface HashedPart extends BundlePart {
  path: string;
}

export interface BundleContents {
  manifest: Manifest;
  parts: HashedPart[];
  input: InputPaths;
}

/** Verifies the input and builds the manifest. Throws `CorruptError` on damage, unless `acceptLoss` is set. */
export async function buildManifest(options: ManifestOptions, context: Context): Promise<BundleContents> {
  const { path, walDir, cuts, opened } = options;
  const input = opened?.files ?? recognise(path, { walDir });
  if (opened?.includedFiles.size)
    context.notice?.(`Warning: the files that ${options.name} includes are left out`);
  const pacer = new Pacer({ signal: context.signal });
  const state = tryReadSchema(input.database);
  const { files, log } = await chooseFiles(
    input,
    { ...options, consistentIndex: state?.consistentIndex },
    pacer,
  );
  // Large files are hashed on another thread while the check runs.
  const hashing = new Hashing(files, cuts);
  using _ = onDispose(() => hashing.stop());
  const report = await check(options, context);
  assertKnownVersion(report);
  const damage = listDamage(render(report, context), render(options, context));
  for (const warning of listVerifyWarnings(report)) context.notice?.(`Warning: ${warning}`);
  const isIncomplete = opened?.damage.some(({ severity }) => severity !== 'note');
  const hashKv = isIncomplete ? undefined : await computeHash(input.database, damage, context);
  const parts = await hashing.parts;
  const isKnown = report.layers.some(({ layer, status }) => layer === 'schema' && status === 'checked');
  // Omit the schema unless it was fully read. Otherwise unreadable fields would be recorded as absent.
  const schema = isKnown ? state : undefined;
  const hasVersion =
    schema && report.facts.storageVersion !== undefined && !findUnsupportedVersion(schema, undefined);
  const { revision } = report.facts;
  const { metadata } = log?.reader ?? {};
  const manifest = {
    kind: chooseKind(input, cuts !== undefined),
    storageVersion: hasVersion ? schemaVersionOf(schema) : undefined,
    clusterVersion: schema?.clusterVersion,
    clusterId: metadata?.clusterId,
    memberId: metadata?.nodeId,
    memberName: schema?.members.find(({ id }) => id === metadata?.nodeId)?.name || undefined,
    revision,
    compactRevision: hashKv?.compactRevision,
    consistentIndex: schema?.consistentIndex,
    hashKv,
    log: log?.range,
    takenAt: new Date(hashing.newestMs).toISOString(),
    madeWith: options.madeWith,
    madeAt: options.madeAt?.toISOString(),
    damage,
    parts: parts.map(({ name, sizeBytes, sha256, cut }) => ({ name, sizeBytes, sha256, cut })),
  };
  return { manifest, parts, input };
}

/** Returns undefined if the database cannot be opened, which the check then reports. */
function tryReadSchema(path: string): SchemaState | undefined {
  try {
    return readSchemaLeniently(path);
  } catch (error) {
    return ignoreDataError(error);
  }
}

function chooseKind({ kind }: InputPaths, isRunning: boolean): BundleKind {
  if (kind === 'backup' || kind === 'database') return kind;
  return isRunning ? 'running member' : 'member';
}

type ChosenFile = Pick<HashedPart, 'name' | 'path'>;

/** Returns the files in bundle order: database, snapshots, WAL. */
async function chooseFiles(
  { kind, database, memberDir, walDir }: InputPaths,
  { consistentIndex, acceptLoss }: { consistentIndex: number | undefined; acceptLoss: boolean },
  pacer: Pacer,
): Promise<{ files: ChosenFile[]; log: WalSummary | undefined }> {
  const first = { name: kind === 'backup' ? BACKUP_PART_NAME : 'member/snap/db', path: database };
  if (memberDir === undefined || walDir === undefined) return { files: [first], log: undefined };
  const snapDir = join(memberDir, 'snap');
  const { segments } = existsSync(walDir) ? listSegments(walDir) : { segments: [] };
  const all = await summarizeWal(segments, pacer);
  const needed = chooseMemberFiles({ snapDir, segments, log: all, consistentIndex });
  // An old segment may hold the only intact copy of a key.
  const chosen = acceptLoss ? { ...needed, segments } : needed;
  const log = chosen.segments.length < segments.length ? await summarizeWal(chosen.segments, pacer) : all;
  const later = listLaterSnaps(
    snapDir,
    acceptLoss ? {} : { consistentIndex, lastIndex: all.range?.lastIndex },
  );
  const files = [
    ...(existsSync(database) ? [first] : []),
    ...[...new Set([...chosen.snaps, ...later])]
      .sort()
      .map((name) => ({ name: `member/snap/${name}`, path: join(snapDir, name) })),
    ...[...chosen.segments, ...listRenamedSegments(walDir)].map(({ path }) => ({
      name: `member/wal/${basename(path)}`,
      path,
    })),
  ];
  return { files, log };
}

/** Hashes files one after another. Calling `stop` cancels the hashing without reporting an error. */
class Hashing {
  readonly parts: Promise<HashedPart[]>;
  /** Latest mtime of the files. */
  newestMs = 0;
  #pending: PendingDigest | undefined;
  #isStopped = false;

  constructor(files: readonly ChosenFile[], cuts: ManifestOptions['cuts']) {
    this.parts = this.#run(files, cuts);
    // Avoids an unhandled rejection if the check fails before this promise is awaited.
    this.parts.catch(() => {});
  }

  async #run(files: readonly ChosenFile[], cuts: ManifestOptions['cuts']): Promise<HashedPart[]> {
    const parts: HashedPart[] = [];
    for (const { name, path } of files) {
      const source = openFile(path);
      source.close();
      const { size: sizeBytes, modifiedNs } = source;
      this.newestMs = Math.max(this.newestMs, Number(modifiedNs / 1_000_000n));
      this.#pending = startSha256({ path, length: sizeBytes });
      const sha256 = (await this.#pending.result).toHex();
      if (this.#isStopped) break;
      parts.push({ name, path, sizeBytes, sha256, cut: cuts?.get(basename(name)) });
    }
    return parts;
  }

  stop(): void {
    this.#isStopped = true;
    this.#pending?.cancel();
  }
}

async function check(
  { path, walDir, name, opened }: ManifestOptions,
  { signal, progress }: Context,
): Promise<VerifyReport> {
  // The manifest of a bundle does not describe a WAL from `walDir`.
  const manifest = walDir === undefined ? opened?.manifest : undefined;
  const report = await verify(path, {
    walDir,
    databaseCopy: opened?.databaseCopy,
    damage: opened?.damage,
    checkFacts:
      manifest &&
      (async (facts, sink) => checkFacts(manifest, { ...facts, ...(await hashFacts(opened!)) }, sink)),
    signal,
    progress: progress?.(`checking ${name}`),
  });
  if (report.verdict !== 'CHANGED WHILE READ') return report;
  throw changedWhileRead(
    { source: { name } },
    step(
      'if a server runs on it',
      sh`etcdkit bundle create ${argument(name)} --endpoints URL -o NAME.tar.gz`,
    ),
  );
}

function listDamage(
  { findings }: VerifyReport,
  { path, walDir, cuts, name, acceptLoss }: ManifestOptions,
): BundleDamage[] {
  const damage = findings.filter(({ severity }) => severity !== 'note');
  const [first] = damage;
  if (first && !acceptLoss) {
    // `snapshot verify` cannot be suggested for loose files or an endpoint.
    const canVerify = (path === name || cuts !== undefined) && existsLocally(name);
    const all = canVerify ? [step('to see all damage', sh`etcdkit verify ${argument(name)}`)] : [];
    throw new CorruptError(first.code, first.message, {
      where: first.where,
      hint: [...all, 'to bundle it with its damage, add --accept-loss'],
    });
  }
  // Uses the names within the bundle, so that the output does not depend on the input's location.
  const withPartNames = (text: string): string =>
    (walDir === undefined ? text : text.replaceAll(walDir, 'member/wal'))
      .replaceAll(`${path}/`, '')
      .replaceAll(path, basename(path));
  return damage
    .slice(0, DAMAGE_MAX)
    .map(({ code, message }) => ({ code, message: oneLine(withPartNames(message)) }));
}

const LINE_MAX = 1000;
const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ').slice(0, LINE_MAX);

/** Returns the KV hash, or undefined if it cannot be computed because of damage that was already reported. */
async function computeHash(
  database: string,
  damage: readonly BundleDamage[],
  context: Context,
): Promise<BundleHash | undefined> {
  try {
    // A wrong SHA-256 is already in `damage`.
    const options = { onFinding: () => {} };
    const { hash, hashRevision, compactRevision } = await hashkvCommand.callWithin(
      database,
      options,
      context,
    );
    return { hash, revision: hashRevision, compactRevision };
  } catch (error) {
    if (damage.length > 0 && isDataError(error)) return undefined;
    throw error;
  }
}
