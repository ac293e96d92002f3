/** Simulates an etcd that writes to a database while it is read. */
import { closeSync, openSync, writeSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { openFile } from '../../src/base/fs/source.ts';
import { encodeMetaPage, readMetas } from '../../src/format/bolt/meta.ts';

const META_SIZE = 80;

/** Advances the clock on every reading, so that the pacer yields and reports progress after each page. */
export function hurry(t: TestContext): void {
  let now = 0;
  t.mock.method(performance, 'now', () => (now += 25));
}

/** Simulates a commit: writes the other meta page with the next transaction id. */
export function commit(path: string): void {
  const source = openFile(path);
  const { live } = readMetas(source);
  source.close();
  const page = 1 - live.page;
  const fd = openSync(path, 'r+');
  const meta = encodeMetaPage({ ...live, page, txid: live.txid + 1n });
  writeSync(fd, meta, 0, META_SIZE, page * live.pageSize);
  closeSync(fd);
}
