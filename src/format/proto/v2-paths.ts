/** The paths that etcd itself uses in the v2 store. All others hold data of clients. */
import type { V2Request } from './v2pb.ts';

export const VERSION_PATH = '/0/version';

/** Matches the v2 path of a member's attributes. As in etcd, the pattern is not anchored. */
export const ATTRIBUTES_PATH = /\/0\/members\/([0-9A-Fa-f]{1,16})\/attributes/;

/**
 * Returns whether etcd 3.6 and later panic on a v2 request. These versions convert two kinds of v2 request to v3
 * requests, and panic on all others.
 */
export function isCustomRequest({ method, path }: V2Request): boolean {
  return method !== 'PUT' || !(path === VERSION_PATH || ATTRIBUTES_PATH.test(path));
}
