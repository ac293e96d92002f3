/**
 * Entry point of the harness for real etcd 3.4 to 3.7, with the client helpers for a running server. `server.ts` starts
 * and stops servers, and `tools.ts` runs the command-line tools.
 */
import { HANG_MS } from '../support/tier.ts';
import { OracleError } from './cache.ts';
import type { Version } from './cache.ts';
import { etcdctl, runTool, succeeded } from './tools.ts';
import type { ToolResult } from './tools.ts';

export { OracleError, VERSIONS, BUILT_VERSIONS, skipReason } from './cache.ts';
export type { Tool, Version } from './cache.ts';
export { bbolt, etcdctl, etcdutl, runTool, succeeded } from './tools.ts';
export type { EtcdctlOptions, ToolOptions, ToolResult } from './tools.ts';
export { freeMemberPorts, peerUrlOf, startAlone, startCluster, startEtcd, untilHealthy } from './server.ts';
export type { EtcdServer, Ports, StartOptions } from './server.ts';

/** The server that a client helper calls, such as an `EtcdServer`. With authentication, add `user: 'name:password'`. */
export interface Target {
  readonly version: Version;
  readonly endpoint: string;
  readonly user?: string;
}

/** Response header. Ids are exact u64 values. */
export interface ResponseHeader {
  clusterId: bigint;
  memberId: bigint;
  revision: number;
  raftTerm: number;
}

/** Response of `endpoint hashkv`. `hashRevision` is absent before 3.6. */
export interface HashKv {
  header: ResponseHeader;
  hash: number;
  hashRevision?: number;
  /** -1 when never compacted. */
  compactRevision: number;
}

/** One key of a range response. */
export interface KeyValue {
  key: Buffer;
  value: Buffer;
  createRevision: number;
  modRevision: number;
  version: number;
  /** Lease id as in etcd's JSON: a signed 64-bit number, or 0 without a lease. */
  lease: bigint;
}

/** The fields of `endpoint status` that tests use. */
export interface EndpointStatus {
  header: ResponseHeader;
  version: string;
  dbSize: number;
  dbSizeInUse: number;
  leader: bigint;
  raftIndex: number;
  raftTerm: number;
}

type Json = Record<string, unknown>;

/** Parses JSON from etcd's tools. Integers of 16 or more digits become strings to avoid rounding. */
export function parseEtcdJson(text: string): unknown {
  const guarded = text.replace(/"(?:[^"\\]|\\.)*"|-?\d{16,}/g, (token) =>
    token.startsWith('"') ? token : `"${token}"`,
  );
  return JSON.parse(guarded);
}

// proto3 JSON omits zero values.
const numberOf = (value: unknown): number => Number(value ?? 0);
const bigintOf = (value: unknown): bigint => BigInt((value ?? 0) as number | string);
const bytesOf = (value: unknown): Buffer => Buffer.from((value ?? '') as string, 'base64');

function headerOf(value: unknown): ResponseHeader {
  const header = value as Json;
  return {
    clusterId: bigintOf(header['cluster_id']),
    memberId: bigintOf(header['member_id']),
    revision: numberOf(header['revision']),
    raftTerm: numberOf(header['raft_term']),
  };
}

/** Runs etcdctl against a server and throws unless it exits with 0. */
export function ask(target: Target, args: readonly string[], timeoutMs = HANG_MS): Promise<ToolResult> {
  // A login counts towards the dial timeout, which is 2 s by default.
  const user = target.user === undefined ? [] : [`--user=${target.user}`, `--dial-timeout=${timeoutMs}ms`];
  const options = { endpoint: target.endpoint, timeoutMs };
  // etcdctl's own limit is 5 s for a short command.
  return succeeded(etcdctl(target.version, [...user, `--command-timeout=${timeoutMs}ms`, ...args], options));
}

/** Returns the server's hash of all key records up to a revision (by default the current one). */
export async function hashKv(target: Target, revision = 0): Promise<HashKv> {
  const args = ['endpoint', 'hashkv', `--rev=${revision}`, '--write-out=json'];
  const [answer] = parseEtcdJson((await ask(target, args)).stdout) as [Json];
  const body = answer['HashKV'] as Json;
  const hashKv: HashKv = {
    header: headerOf(body['header']),
    hash: numberOf(body['hash']),
    compactRevision: numberOf(body['compact_revision']),
  };
  if (body['hash_revision'] !== undefined) hashKv.hashRevision = numberOf(body['hash_revision']);
  return hashKv;
}

/** Returns all keys and values in key order at a revision (by default the current one). */
export async function getAll(
  target: Target,
  revision = 0,
): Promise<{ header: ResponseHeader; kvs: KeyValue[] }> {
  const args = ['get', '', '--prefix', `--rev=${revision}`, '--write-out=json'];
  const answer = parseEtcdJson((await ask(target, args)).stdout) as Json;
  const kvs = ((answer['kvs'] ?? []) as Json[]).map((kv) => ({
    key: bytesOf(kv['key']),
    value: bytesOf(kv['value']),
    createRevision: numberOf(kv['create_revision']),
    modRevision: numberOf(kv['mod_revision']),
    version: numberOf(kv['version']),
    lease: bigintOf(kv['lease']),
  }));
  return { header: headerOf(answer['header']), kvs };
}

/** Returns the server's sizes, revision and raft position. */
export async function endpointStatus(target: Target): Promise<EndpointStatus> {
  const [answer] = parseEtcdJson((await ask(target, ['endpoint', 'status', '--write-out=json'])).stdout) as [
    Json,
  ];
  const body = answer['Status'] as Json;
  return {
    header: headerOf(body['header']),
    version: String(body['version']),
    dbSize: numberOf(body['dbSize']),
    dbSizeInUse: numberOf(body['dbSizeInUse']),
    leader: bigintOf(body['leader']),
    raftIndex: numberOf(body['raftIndex']),
    raftTerm: numberOf(body['raftTerm']),
  };
}

/** Compacts up to a revision and waits until the old records are gone from the file. */
export async function compactPhysically(target: Target, revision: number): Promise<void> {
  await ask(target, ['compaction', '--physical', String(revision)]);
}

/** Saves a backup to a file that must not exist. */
export async function snapshotSave(target: Target, path: string): Promise<void> {
  await ask(target, ['snapshot', 'save', path]);
}

/** A Kubernetes-like load with many concurrent writers. Each key's history depends only on the seed. */
export interface BenchLoad {
  kind: 'bench';
  seed?: number;
  /** Number of writes, each creating one revision. Must be at least `keys`. */
  revisions?: number;
  keys?: number;
  valueMin?: number;
  valueMax?: number;
  parallel?: number;
}

/**
 * A mixed load: puts, key and range deletes, transactions (delete and put in one revision, both branches, put then
 * delete of one key), leases with keys, compactions, users and roles. On a fresh server, the same seed yields the same
 * revisions.
 */
export interface MixedLoad {
  kind: 'mixed';
  seed?: number;
  operations?: number;
  /** Prefix of every key. */
  prefix?: string;
  users?: boolean;
  /** Enables authentication at the end. Later calls must use `root:root`. Requires `users`. */
  auth?: boolean;
  leases?: boolean;
  compact?: boolean;
}

/** Report of the load program. */
export interface LoadReport {
  kind: string;
  seed: number;
  /** Last revision that the load created. */
  revision: number;
  /** 0 when it did not compact. */
  compactRevision: number;
  puts: number;
  deletes: number;
  txns: number;
  leasesGranted: number;
  leasesRevoked: number;
  compactions: number;
  users: number;
  roles: number;
  auth: boolean;
  valueBytes: number;
  seconds: number;
}

/** Writes data to a server of any version with the load program of the 3.6 build. */
export async function runLoad(
  target: Target,
  load: BenchLoad | MixedLoad,
  limitMs = HANG_MS,
): Promise<LoadReport> {
  const { kind, ...settings } = load;
  if (target.user !== undefined) throw new OracleError('the load program does not log in');
  const args = [kind, `--endpoint=${target.endpoint}`, `--timeout=${limitMs}ms`];
  for (const [name, value] of Object.entries(settings)) {
    args.push(`--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}=${String(value)}`);
  }
  const options = { timeoutMs: limitMs + 10_000 };
  const { stdout } = await succeeded(runTool('3.6', 'load', args, options));
  return JSON.parse(stdout) as LoadReport;
}
