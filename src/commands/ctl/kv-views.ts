/** Prints the responses of the KV service in the formats `simple` and `fields`. */
import type { ResponseOp } from '../../format/proto/kvpb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { writeBuffered } from '../../ui/output.ts';
import type { Display, Views } from './display.ts';

export function operationViews(display: Display, operation: ResponseOp): Views {
  const write = (): void => writeOperation(display, operation);
  return { simple: write, fields: write };
}

function writeOperation(display: Display, operation: ResponseOp): void {
  const {
    responsePut: put,
    responseRange: range,
    responseDeleteRange: deletion,
    responseTxn: txn,
  } = operation;
  const isFields = display.format === 'fields';
  const writeKeys = (kvs: readonly Uint8Array[], prefix: string): void => {
    for (const bytes of kvs) display.key(keyValue.decode(bytes), prefix);
  };
  if (isFields) writeBuffered(display.header((put ?? range ?? deletion ?? txn)?.header));
  if (put) {
    if (!isFields) writeBuffered('OK\n');
    if (put.prevKv.length > 0) writeKeys([put.prevKv], 'Prev');
  } else if (range) {
    writeKeys(range.kvs, '');
    if (isFields) writeBuffered(`"More" : ${range.more}\n"Count" : ${range.count}\n`);
  } else if (deletion) {
    writeBuffered(`${isFields ? '"Deleted" : ' : ''}${deletion.deleted}\n`);
    writeKeys(deletion.prevKvs, 'Prev');
  } else if (txn) {
    writeBuffered(isFields ? `"Succeeded" : ${txn.succeeded}\n` : txn.succeeded ? 'SUCCESS\n' : 'FAILURE\n');
    for (const response of txn.responses) {
      if (!isFields) writeBuffered('\n');
      writeOperation(display, response);
    }
  }
}
