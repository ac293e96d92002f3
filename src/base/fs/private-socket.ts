/** A place for a Unix socket that only this user can reach. The mode of its directory protects it, whatever its own mode is. */
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { RefusedError } from '../../errors.ts';
import { TemporaryDirectory } from './temporary-directory.ts';

/** Systems allow 104 or 108 bytes. Node cuts a longer path, which can put the socket outside its directory. */
const PATH_BYTES_MAX = 100;

export class PrivateSocket extends TemporaryDirectory implements Disposable {
  /** The URL of the socket, with an absolute path. */
  readonly url: string;

  /** Creates the directory, but not the socket `name` in it. Throws `server.listen` and `io.` errors. */
  constructor(purpose: string, name: string) {
    super(purpose);
    const path = resolve(this.path, name);
    this.url = `unix://${path}`;
    const sizeBytes = Buffer.byteLength(path);
    if (sizeBytes <= PATH_BYTES_MAX) return;
    this.remove();
    throw new RefusedError(
      'server.listen',
      `the path of a socket in ${tmpdir()} would have ${sizeBytes} bytes, but the limit is ${PATH_BYTES_MAX}`,
      { hint: 'set TMPDIR to a directory with a shorter path, such as /tmp' },
    );
  }

  [Symbol.dispose](): void {
    this.remove();
  }
}
