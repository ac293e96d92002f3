/** Rejects the files of a running member. */
import { isLockedByOther } from '../bytes/disk/lock.ts';
import { RefusedError } from '../errors.ts';
import { levelLockOf } from './locate.ts';

/** Throws `lock.held` for a file, or a LevelDB, that a running server has locked. */
export function assertStopped(path: string): void {
  if (isLockedByOther(path) || isLockedByOther(levelLockOf(path))) throw runningMember(path);
}

/** Returns the error for a database that a running server has locked. */
export function runningMember(path: string): RefusedError {
  return new RefusedError('lock.held', `${path} is locked: an etcd is running on it`, {
    where: { file: path },
    hint: 'stop it first, or ask the running member: etcdkit save --endpoints URL -o FILE',
  });
}
