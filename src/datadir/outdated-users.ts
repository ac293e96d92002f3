/**
 * Finds the users whose role `root` etcd 3.5 can get wrong. Its read buffer returns a slot of an earlier batch if the current
 * batch holds only lower keys. Until the next commit, a permission check then sees an old row of the user.
 * Source: `bucketBuffer.Range` in etcd v3.5 server/mvcc/backend/tx_buffer.go; seen in etcd 3.5.35.
 */
import { compareBytes } from '../base/bytes/order.ts';
import type { InternalRaftRequest } from '../format/proto/rpcpb.ts';
import { ROOT } from '../store/apply/users.ts';

export class OutdatedUsers {
  /** For each user that has gained or lost the role, the later entries after which a check can see an old row. */
  readonly causes = new Map<string, number[]>();

  /** Whether no user is affected. */
  get isEmpty(): boolean {
    return [...this.causes.values()].every((indexes) => indexes.length === 0);
  }

  /** Adds a request. Pass the entries in order. */
  add(request: InternalRaftRequest, index: number): void {
    const { authUserGrantRole: grant, authUserRevokeRole: revoke, authUserDelete: deletion } = request;
    if (deletion) this.causes.get(deletion.name)?.push(index);
    const written = grant?.user ?? (revoke ?? request.authUserAdd ?? request.authUserChangePassword)?.name;
    if (written === undefined) return;
    for (const [name, indexes] of this.causes)
      if (compareBytes(Buffer.from(written), Buffer.from(name)) < 0) indexes.push(index);
    if ((grant ?? revoke)?.role === ROOT && written !== ROOT && !this.causes.has(written))
      this.causes.set(written, []);
  }

  /** Returns whether an entry in `(after, upTo]` can have made a check see an old row of the user. */
  has(username: string, { after, upTo }: { after: number; upTo: number }): boolean {
    return this.causes.get(username)?.some((index) => after < index && index <= upTo) ?? false;
  }
}
