/**
 * `bundle verify`: unpacks a bundle or another archive to a scratch directory, checks its manifest, and runs `verify`
 * on each database. Findings name the archive and the part instead of the scratch directory.
 */
import { posix } from 'node:path';
import { STDIN } from '../../bytes/disk/chunks.ts';
import { entryAt } from '../../bytes/disk/directory.ts';
import { humanizeBytes, plural } from '../../bytes/text/humanize.ts';
import { pathArgument } from '../../bytes/text/shell.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { type AdvisedStep, digestHint } from '../../check/advice.ts';
import { Findings, type Layer, LAYERS, type VerifyReport } from '../../check/report.ts';
import { reportOf, stepAfter } from '../../check/verdict.ts';
import { verify } from '../../check/verify.ts';
import {
  CorruptError,
  type Finding,
  type FindingSink,
  findingOf,
  ToolError,
  UnsupportedError,
} from '../../errors.ts';
import { type ArchiveLimits, readParts } from '../../format/archive/reader.ts';
import type { ByteLine } from '../../input/byte-line.ts';
import type { Context } from '../../input/context.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { recognise } from '../../member/paths.ts';
import { type Database, emptyFile, openDatabase } from '../../store/database.ts';
import { hashKv } from '../../store/mvcc/hash.ts';
import { withRecoverCommand } from '../verdict.ts';
import { commandOutput } from '../../bytes/work/shell-command.ts';
import { findingWithGivenNames, type GivenNames, withGivenNames } from './given-names.ts';
import { checkFacts, checkParts, readManifest } from './manifest-check.ts';
import type { Manifest } from '../../input/manifest.ts';
import { isMemberDatabase } from './part-role.ts';
import { UnpackedBundle, type UnpackedPart } from './unpacked-bundle.ts';

export interface VerifyBundleOptions {
  /** Layers to check; all by default. */
  layers?: readonly Layer[] | undefined;
  /** A shell command whose output is read instead of a file. */
  command?: string | undefined;
  limits?: Partial<ArchiveLimits> | undefined;
  /** Receives each finding as it is made. */
  onFinding?: ((finding: Finding & { layer: Layer }) => void) | undefined;
}

/** The use of TMPDIR is logged for databases of at least this size. Even a new database takes up 16 MiB. */
const LOGGED_BYTES_MIN = 32 << 20;
const SHOWN_DATABASES = 5;
const SEVERAL_NEXT = 'each can be used by its name: FILE/NAME instead of FILE';

/**
 * Checks one file, or standard input for `-`. Damage is returned in the report. Throws if the scratch directory is
 * full or not writable.
 */
export async function verifyBundle(
  path: string,
  options: VerifyBundleOptions,
  context: Context,
): Promise<VerifyReport> {
  const scratch = new ScratchDirectory(path);
  try {
    return await new BundleCheck(path, { ...options, scratch }, context).run();
  } catch (error) {
    throw scratch.isCauseOf(error) ? scratch.explain(error) : error;
  } finally {
    scratch.remove();
  }
}

/** Replaces the hints that do not fit a part of an archive. `path` is the input for other commands. */
function withHintFor(path: string, finding: Finding): Finding {
  if (finding.code === 'backup.digest') return { ...finding, hint: digestHint(path) };
  if (!finding.hint?.includes('--wal-dir')) return finding;
  const hint = `if the WAL is elsewhere: etcdkit snapshot verify ${pathArgument(path)} --wal-dir DIR`;
  return { ...finding, hint };
}

type CheckOptions = VerifyBundleOptions & { scratch: ScratchDirectory };

class BundleCheck {
  readonly #path: string;
  readonly #options: CheckOptions;
  readonly #layers: ReadonlySet<Layer>;
  readonly #archive: UnpackedBundle;
  /** Turns paths in the scratch directory into part names. */
  readonly #names: GivenNames;
  readonly #context: Context;
  readonly #findings: Findings;
  /** Findings for skipped entries. Their severity depends on the rest of the archive. */
  readonly #leftOut: Finding[] = [];
  /** Sink for findings about the archive itself. They belong to the layer `file`, even if it was not requested. */
  readonly #sink: FindingSink;
  /** The first damaged database, as a command names it. */
  #damagedPath: string | undefined;
  /** Report of the first database that could not be opened. */
  #unreadable: VerifyReport | undefined;

  constructor(path: string, options: CheckOptions, context: Context) {
    this.#path = path;
    this.#options = options;
    this.#layers = new Set(options.layers ?? LAYERS);
    const directory = options.scratch.path;
    this.#archive = new UnpackedBundle(directory, context.disk);
    this.#names = [
      [`${directory}/`, ''],
      [directory, '.'],
    ];
    this.#context = context;
    this.#findings = new Findings((finding) => options.onFinding?.(this.#placed(finding)));
    this.#sink = (finding) => this.#findings.layer('file')(finding);
  }

  async run(): Promise<VerifyReport> {
    const failures = await this.#unpack();
    const sizeBytes = this.#archive.parts.reduce((sum, part) => sum + part.sizeBytes, 0);
    if (this.#archive.databases.some((part) => part.sizeBytes >= LOGGED_BYTES_MIN))
      this.#context.notice?.(`${this.#path}: unpacked to a temporary file, ${humanizeBytes(sizeBytes)}`);
    for (const one of failures) this.#sink(findingOf(one, 'fatal'));
    const [failure] = failures;
    const manifest = readManifest(this.#archive.manifest, this.#sink);
    this.#reportSkipped(manifest);
    const { signal } = this.#context;
    if (manifest) await checkParts(manifest, this.#archive, { sink: this.#sink, isWhole: !failure, signal });
    // If the archive was not fully read, skip the WAL check. It would report the missing segments as damage.
    const layers = [...this.#layers].filter((layer) => !(failure && layer === 'log'));
    const reports: VerifyReport[] = [];
    for (const part of this.#archive.databases) {
      const report = await this.#verify(part, manifest, layers);
      if (report) reports.push(report);
    }
    if (manifest && reports[0])
      checkFacts(manifest, { ...reports[0].facts, ...(await this.#hashFacts(manifest)) }, this.#sink);
    const report = this.#report(reports, failure, sizeBytes);
    return withRecoverCommand(report, { path: this.#damagedPath ?? this.#pathInCommands() });
  }

  /** Recomputes the KV hash, because operators compare the manifest's value between members. */
  async #hashFacts({ hashKv: stated }: Manifest): Promise<object> {
    const [part] = this.#archive.databases;
    if (!stated || !part || !this.#layers.has('content')) return {};
    const { signal, progress } = this.#context;
    const pacer = new Pacer({ signal, progress: progress?.('hashing') });
    let database: Database | undefined;
    try {
      database = openDatabase(this.#archive.pathOf(part.name), () => {});
      const { hash, compactRevision } = await hashKv(database.bolt, { revision: stated.revision, pacer });
      return { hashKv: hash, hashCompactRevision: compactRevision };
    } catch (error) {
      if (error instanceof ToolError && error.code !== 'interrupted') return {};
      throw error;
    } finally {
      database?.close();
    }
  }

  /**
   * Reports the archive entries that were not unpacked. In an archive of plain backups they are only notes, because
   * they are typically harmless, such as a link to the latest backup.
   */
  #reportSkipped(manifest: Manifest | undefined): void {
    const { parts } = this.#archive;
    const isLoss =
      manifest !== undefined ||
      !parts.some(({ role }) => role === 'database') ||
      parts.some(({ name, role }) => role === 'log' || isMemberDatabase(name));
    for (const finding of this.#leftOut) {
      const isAmbiguous = this.#archive.databases.some(({ name }) => name === finding.where.field);
      this.#sink(isLoss || isAmbiguous ? finding : { ...finding, severity: 'note' });
    }
  }

  /** Unpacks all readable parts and returns the read errors. */
  async #unpack(): Promise<ToolError[]> {
    const failures = new Set<ToolError>();
    const { command, limits } = this.#options;
    const { signal, progress, disk } = this.#context;
    const input = command === undefined ? undefined : commandOutput(command, { signal });
    try {
      const parts = readParts(command === undefined ? this.#path : STDIN, {
        report: (finding) => {
          if (finding.code === 'bundle.entry') this.#leftOut.push(finding);
          else this.#sink(finding);
        },
        limits,
        signal,
        progress: progress?.(`reading ${this.#path}`),
        disk,
        input,
      });
      for await (const part of parts) {
        await this.#archive.add(part).catch((error: unknown) => {
          // Continue with the next part. If the rest of the archive is unreadable, the loop throws the error again.
          if (!(error instanceof CorruptError)) throw error;
          failures.add(error);
        });
      }
    } catch (error) {
      if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
      // Errors of the scratch disk are thrown instead of reported, because they do not mean the archive is damaged.
      if (error.code === 'io.no-space') throw error;
      if (this.#options.scratch.isCauseOf(error as unknown)) throw error;
      failures.add(error.code === 'io.not-a-file' ? this.#notPacked(error) : error);
    }
    return [...failures];
  }

  #notPacked(error: ToolError): ToolError {
    if (!entryAt(this.#path)?.isDirectory()) return error;
    return new ToolError(error.code, `${this.#path} is a directory, not a bundle`, {
      where: { file: this.#path },
      hint: `etcdkit snapshot verify ${pathArgument(this.#path)}`,
    });
  }

  /** Verifies one database and adds its findings. Returns undefined if it is unreadable. */
  async #verify(
    part: UnpackedPart,
    manifest: Manifest | undefined,
    layers: Layer[],
  ): Promise<VerifyReport | undefined> {
    const { signal, progress } = this.#context;
    const input = this.#inputOf(part, manifest);
    const path = this.#pathInCommands(input);
    const added = new WeakSet<Finding>();
    const add = (finding: Finding & { layer: Layer }): void => {
      added.add(finding);
      this.#findings.layer(finding.layer)(withHintFor(path, findingWithGivenNames(finding, this.#names)));
    };
    const report = await verify(input, {
      layers,
      isScratchCopy: true,
      onFinding: add,
      signal,
      progress: progress?.(`verifying ${part.name}`),
    });
    // `onFinding` may not have received an error that ended the check early, so add it from the report.
    for (const finding of report.findings) if (!added.has(finding)) add(finding);
    for (const { layer, status } of report.layers) {
      if (status !== 'skipped') this.#findings.layer(layer);
      if (status === 'incomplete') this.#findings.noteIncomplete(layer);
    }
    if (report.damageCount > 0) this.#damagedPath ??= path;
    if (report.verdict !== 'UNREADABLE') return report;
    this.#unreadable ??= report;
    return undefined;
  }

  /** Returns the path to verify for a database: its data or member directory, or else the file itself. */
  #inputOf({ name }: UnpackedPart, manifest: Manifest | undefined): string {
    const { parts } = this.#archive;
    const file = this.#archive.pathOf(name);
    const memberDir = posix.dirname(posix.dirname(name));
    const walDir = posix.join(memberDir, 'wal');
    // If the archive holds only a member's database, verify it as a single file and do not expect a WAL.
    const isOnly = manifest ? manifest.kind === 'database' : parts.length === 1;
    const hasWal = parts.some((part) => part.role === 'log' && posix.dirname(part.name) === walDir);
    if (!isMemberDatabase(name) || (isOnly && !hasWal)) return file;
    const root = posix.basename(memberDir) === 'member' ? posix.dirname(memberDir) : memberDir;
    const directory = this.#archive.pathOf(root);
    // If the directory has both `snap/db` and `member/snap/db`, verifying it would check only the second one.
    return recognise(directory).database === file ? directory : file;
  }

  #report(reports: readonly VerifyReport[], failure: ToolError | undefined, total: number): VerifyReport {
    const [first] = reports;
    const { databases } = this.#archive;
    if (!failure && databases.length === 0) this.#sink(findingOf(this.#absence(total), 'fatal'));
    if (first && !failure) this.#reportUnchecked();
    if (first && databases.length > 1) this.#noteSeveral(databases);
    const report = reportOf(this.#findings, {
      path: this.#pathInCommands(),
      kind: first?.kind ?? 'database',
      bytes: this.#accountFor(reports, total),
      facts: first?.facts ?? {},
      starts: (first?.starts ?? []).map((start) =>
        start.obstacle === undefined
          ? start
          : { ...start, obstacle: withGivenNames(start.obstacle, this.#names) },
      ),
    });
    const placed = {
      ...report,
      path: this.#path,
      findings: report.findings.map((finding) => this.#placed(finding)),
    };
    if (first && databases.length > 1 && report.damageCount === 0)
      return { ...placed, next: { step: { kind: 'hint', hint: SEVERAL_NEXT } } };
    if (first) return failure?.hint ? { ...placed, next: { step: stepAfter(failure) } } : placed;
    const hint = report.findings.findLast((finding) => finding.hint !== undefined)?.hint;
    const step: AdvisedStep =
      hint === undefined && failure
        ? stepAfter(failure)
        : { kind: 'hint', hint: hint ?? 'use another backup' };
    const next = { step };
    const { kind = 'unknown', bytes = placed.bytes, totalBytes = placed.totalBytes } = this.#unreadable ?? {};
    return { ...placed, kind, bytes, totalBytes, verdict: 'UNREADABLE', next };
  }

  get #isFile(): boolean {
    return this.#path !== STDIN && this.#options.command === undefined;
  }

  /**
   * Returns the path by which another command reads the archive, or one of its several unpacked inputs. A stream cannot
   * be read again, so it gets a placeholder.
   */
  #pathInCommands(input?: string): string {
    const archive = this.#isFile ? this.#path : 'FILE';
    if (input === undefined || this.#archive.databases.length === 1) return archive;
    return posix.join(archive, withGivenNames(input, this.#names));
  }

  /** Returns the error for an archive without a database. */
  #absence(totalBytes: number): ToolError {
    const path = this.#path;
    if (totalBytes === 0 && this.#leftOut.length === 0) return emptyFile(path);
    const folded = this.#archive.parts.find(({ role }) => role === 'packed' || role === 'level');
    if (!folded) {
      const isCut = this.#leftOut.length > 0;
      return new CorruptError(
        'kind.unknown',
        `${path} holds no database of etcd${isCut ? ' that can be read' : ''}`,
        {
          hint: isCut
            ? 'unpack the archive with another tool and verify the directory'
            : 'give a backup, or an archive of a data directory',
        },
      );
    }
    const what = folded.role === 'packed' ? 'an archive in an archive' : 'part of a LevelDB';
    return new UnsupportedError(
      'bundle.nested',
      `${folded.name} is ${what}, which can only be read unpacked`,
      {
        where: { file: folded.name },
        hint: this.#isFile
          ? `to unpack and check it: etcdkit snapshot verify ${pathArgument(path)}`
          : 'unpack it first',
      },
    );
  }

  /** Reports the data beside the verified databases that no check has read. */
  #reportUnchecked(): void {
    const { parts } = this.#archive;
    const folders = new Set(
      parts.filter(({ role }) => role === 'log').map(({ name }) => posix.dirname(name)),
    );
    for (const folder of folders) {
      const file = posix.join(folder, '..', 'snap', 'db');
      const isMember = posix.basename(folder) === 'wal' && posix.basename(posix.dirname(folder)) === 'member';
      if (isMember && !parts.some(({ name }) => name === file || name.startsWith(`${file}/`)))
        this.#sink({
          code: 'bundle.part',
          severity: 'fatal',
          where: { file },
          message: `${file} is missing`,
        });
    }
    const nested = parts.filter(({ role }) => role === 'packed' || role === 'level');
    if (nested.length === 0) return;
    const message = `did not check ${plural(nested.length, 'file')} of nested archives or LevelDBs, first ${nested[0]!.name}`;
    this.#sink({ code: 'bundle.nested', severity: 'note', where: {}, message });
  }

  #noteSeveral(databases: readonly UnpackedPart[]): void {
    const names = databases.slice(0, SHOWN_DATABASES).map(({ name }) => name);
    const rest = databases.length > names.length ? ', …' : '';
    const message = `it holds ${databases.length} databases (${names.join(', ')}${rest}); all were checked, and the first is described`;
    this.#sink({ code: 'kind.several', severity: 'note', where: {}, message });
  }

  /** Returns the byte counts by category for the report. Together they cover every unpacked byte. */
  #accountFor(reports: readonly VerifyReport[], total: number): ByteLine[] {
    const bytes = reports.flatMap((report) => report.bytes);
    const manifest = this.#archive.parts.find(({ role }) => role === 'manifest');
    if (manifest) bytes.push({ what: 'manifest', bytes: manifest.sizeBytes, status: 'checked' });
    const rest = total - bytes.reduce((sum, line) => sum + line.bytes, 0);
    return rest > 0 ? [...bytes, { what: 'other parts', bytes: rest, status: 'skipped' }] : bytes;
  }

  /** Prefixes the finding's file with the archive's path if the file is a part. */
  #placed<F extends Finding>(finding: F): F {
    const { file } = finding.where;
    const isPart = file !== undefined && this.#archive.has(file);
    return isPart ? { ...finding, where: { ...finding.where, file: `${this.#path}: ${file}` } } : finding;
  }
}
