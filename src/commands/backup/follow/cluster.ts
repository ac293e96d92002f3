/** Asks the cluster of `backup --follow` how far it has come. If the given endpoints fail, its other members answer. */
import { Client } from '../../../client/client.ts';
import { chooseMembers, failureOfMember, type HealthyMember } from '../../../client/member-choice.ts';
import type { EndpointOptions } from '../../../client/with-client.ts';
import type { Context } from '../../../context.ts';
import { ToolError } from '../../../errors.ts';
import { RpcError, STATUS } from '../../../rpc/status.ts';
import { hintSteps } from '../../../base/text/step.ts';

/** A member that needs longer is cut off or behind. */
const ANSWER = { timeoutMs: 3000 };

/** A state that a quorum has confirmed. */
export interface ClusterPosition {
  clusterId: bigint;
  revision: number;
  /** The commit index, which is at least that of the revision. */
  commit: number;
}

export class FollowedCluster implements AsyncDisposable {
  readonly #server: EndpointOptions;
  readonly #context: Context;
  /** The connections stay open, because each login adds an entry to the WAL. */
  readonly #clients = new Map<string, Client>();
  /** The client URLs of the members, and the cluster that has listed them. */
  #peers = { clusterId: 0n, endpoints: [] as string[] };
  /** The endpoint that has answered last. */
  #endpoint: string;

  constructor(server: EndpointOptions, context: Context) {
    this.#server = server;
    this.#context = context;
    this.#endpoint = server.endpoint;
  }

  get #given(): string[] {
    return [this.#server.endpoint, ...(this.#server.fallbacks ?? [])];
  }

  /** The given endpoints, or the other member that answers in their place. */
  get server(): EndpointOptions {
    const endpoint = this.#endpoint;
    return this.#given.includes(endpoint) ? this.#server : { ...this.#server, endpoint, fallbacks: [] };
  }

  /** Returns a healthy member, and notes the others that it lists. Throws like `fetchFromAny`. */
  async findMembers(): Promise<HealthyMember> {
    const { members, errors } = await chooseMembers(this.server, this.#context);
    const [member] = members;
    if (!member) {
      const message = `cannot take a backup: ${errors.map((error) => error.message).join('; ')}`;
      throw new ToolError(errors[0]!.code, message, { hint: hintSteps(errors[0]!), cause: errors[0] });
    }
    const endpoints = member.members.flatMap(({ clientUrls }) => clientUrls);
    this.#peers = { clusterId: member.clusterId, endpoints };
    return member;
  }

  /** Returns undefined if no member has a quorum. */
  async readPosition(): Promise<ClusterPosition | undefined> {
    for (const endpoint of new Set([...this.#given, ...this.#peers.endpoints])) {
      const position = await this.askMember(endpoint);
      if (!position) continue;
      // A member can list an address, such as localhost, at which another cluster answers here.
      if (!this.#given.includes(endpoint) && position.clusterId !== this.#peers.clusterId) continue;
      this.#endpoint = endpoint;
      return position;
    }
    return undefined;
  }

  /** Asks one member, by default the one that has answered last. Returns undefined if it has no quorum. */
  async askMember(endpoint = this.#endpoint): Promise<ClusterPosition | undefined> {
    const client = this.#connect(endpoint);
    const position = await this.#ask(client).catch(failureOfMember);
    if (!(position instanceof ToolError)) return position;
    // The next connection reads the TLS files again, which may have been renewed.
    this.#clients.delete(endpoint);
    await client.close();
    return undefined;
  }

  async #ask(client: Client): Promise<ClusterPosition> {
    // A linearizable read needs a quorum, and waits until the member has caught up with it.
    const { header } = await client.call('Range', { key: Uint8Array.of(0), countOnly: true }, ANSWER);
    const { raftIndex } = await client.call('Status', {}, ANSWER);
    return { clusterId: header?.clusterId ?? 0n, revision: header?.revision ?? 0, commit: raftIndex };
  }

  /**
   * Lists the alarms. That appends an entry without an effect, with which each member records the commit of the earlier ones.
   * Returns whether the member has answered.
   */
  async recordCommit(): Promise<boolean> {
    const answer = await this.#connect(this.#endpoint).call('Alarm', {}, ANSWER).catch(failureOfMember);
    return !(answer instanceof ToolError);
  }

  /** Throws `rpc.status`. */
  async hasLogins(): Promise<boolean> {
    try {
      return (await this.#connect(this.#endpoint).call('AuthStatus', {}, ANSWER)).enabled;
    } catch (error) {
      // etcd 3.4 lacks this method.
      if (!(error instanceof RpcError) || error.status !== STATUS.unimplemented) throw error;
      return this.#server.user !== undefined;
    }
  }

  #connect(endpoint: string): Client {
    return this.#clients.getOrInsertComputed(
      endpoint,
      () => new Client({ ...this.#server, endpoints: [endpoint], failsFast: true }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#clients.values(), (client) => client.close()));
  }
}
