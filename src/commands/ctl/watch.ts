/** The `watch` command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { quote } from '../../base/text/go-text.ts';
import { lacksLeader } from '../../client/retry.ts';
import { type Watch, WatchCanceledError } from '../../client/watch.ts';
import { UsageError } from '../../errors.ts';
import { responseHeader } from '../../format/proto/kvpb.ts';
import { type Event, event, EVENT_TYPE } from '../../format/proto/mvccpb.ts';
import { type WatchResponse, watchResponse } from '../../format/proto/watchpb.ts';
import { flagText, type Flags } from '../../ui/flags.ts';
import { writeError, writeBuffered, writeNotice } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { defineCommand } from '../../ui/command.ts';
import type { CtlArguments, CtlCall, CtlCommand } from './command.ts';
import { assertUtf8 } from './exact-arguments.ts';
import { type Display, NO_HEADER } from './display.ts';
import { CtlError } from './exit.ts';
import { goStruct } from './go-json.ts';
import { selectedRange } from './kv-requests.ts';
import { readCtlArguments } from './line.ts';
import { splitWords } from './words.ts';

const FLAGS = {
  interactive: { kind: 'boolean', short: 'i', text: 'Read the commands watch and progress from stdin' },
  prefix: SHARED_FLAGS.prefix,
  rev: { kind: 'integer', default: '0', text: 'Start at this revision; 0 is the next one' },
  'prev-kv': { kind: 'boolean', text: 'Print the previous key and value of each event' },
  'progress-notify': {
    kind: 'boolean',
    text: 'Print the current revision periodically while there are no events',
  },
} as const satisfies Flags;

const BAD_COUNT = 'bad number of arguments';

type WatchCall = CtlCall<typeof FLAGS>;

/** One watch, as its arguments describe it. */
interface Asked {
  keys: readonly string[];
  flags: CtlArguments<typeof FLAGS>['flags'];
  /** Program and arguments to run for each event. May be empty. */
  command: readonly string[];
}

export const WATCH_COMMAND: CtlCommand = defineCommand({
  name: 'watch',
  summary: 'Print the changes of a key or a range of keys as they happen',
  detail: [
    'After a lost connection, the watch resumes at its revision.',
    'A command after -- runs for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE set.',
    'ETCDCTL_WATCH_KEY and ETCDCTL_WATCH_RANGE_END can replace the keys.',
  ],
  operands: { usage: '[key] [range-end] [-- command...]', min: 0, max: Infinity },
  flags: FLAGS,
  examples: [
    ['watch /app/ --prefix', 'print every change under /app/'],
    ['watch /app/config -- systemctl reload app', 'run a command after each change'],
  ],
  async run(call) {
    const { ETCDCTL_WATCH_KEY: key, ETCDCTL_WATCH_RANGE_END: end } = call.environment;
    if (!key && end)
      throw new CtlError(
        'badArguments',
        `ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${JSON.stringify(end)}`,
      );
    const presetKeys = [key, end].filter((word): word is string => Boolean(word));
    if (call.flags.interactive) return watchInteractively(call, presetKeys);
    const asked = askedWatch(call, presetKeys);
    if (await follow(call, await openWatch(call, asked), asked))
      throw new CtlError('interrupted', 'watch is canceled by the server');
  },
});

function askedWatch(
  { operands, dashAt, flags }: CtlArguments<typeof FLAGS>,
  presetKeys: readonly string[],
): Asked {
  const keys = operands.slice(0, dashAt);
  const command = operands.slice(keys.length);
  assertUtf8(command);
  if (dashAt !== undefined && command.length === 0)
    throw new CtlError('badArguments', `${BAD_COUNT} (found separator --, but no commands)`);
  if (keys.length > 0 && presetKeys.length > 0)
    throw new CtlError('badArguments', `${BAD_COUNT} (found conflicting environment key)`);
  if (keys.length + presetKeys.length === 0 || keys.length > 2) throw new CtlError('badArguments', BAD_COUNT);
  return { keys: [...presetKeys, ...keys], flags, command };
}

const PREFIX_WITH_END = '`range_end` and `--prefix` are mutually exclusive';
const hasPrefixWithEnd = ({ keys, flags }: Asked): boolean => flags.prefix && keys.length > 1;

async function openWatch(call: WatchCall, asked: Asked): Promise<Watch> {
  if (hasPrefixWithEnd(asked)) throw new CtlError('badArguments', PREFIX_WITH_END);
  const { keys, flags } = asked;
  const request = {
    ...selectedRange(keys, flags),
    startRevision: BigInt(flags.rev),
    prevKv: flags['prev-kv'],
    progressNotify: flags['progress-notify'],
  };
  let isReported = false;
  const onFailure = (error: unknown): void => {
    if (isReported || !lacksLeader(error)) return;
    isReported = true;
    writeNotice('Warning: a member has no leader; the watch goes on when an endpoint has one');
  };
  return (await call.client()).watch(request, { yieldsCreated: true, onFailure });
}

/** Prints the responses of a watch. Returns true if the server cancels it, and false if stdout is closed. */
async function follow(
  call: WatchCall,
  watch: Watch,
  { command }: Asked,
  onCreated?: () => void,
): Promise<boolean> {
  try {
    for await (const response of watch) {
      if (response.created) {
        onCreated?.();
        continue;
      }
      const revision = response.header?.revision ?? 0;
      const events = response.events.map((bytes) => event.decode(bytes));
      if (events.length === 0) writeBuffered(`progress notify: ${revision}\n`);
      printResponse(call.display, response, events);
      if (!writeBuffered('')) return false;
      if (command.length > 0)
        for (const each of events) await runForEvent(command, each, revision, call.environment);
    }
  } catch (error) {
    if (!(error instanceof WatchCanceledError)) throw error;
    writeError(`watch was canceled (${error.message})\n`);
    // clientv3 passes on the server's response only after a compaction.
    const isCompacted = error.response.compactRevision !== 0;
    const response = isCompacted ? error.response : { ...error.response, header: NO_HEADER };
    printResponse(call.display, { ...response, canceled: true }, isCompacted ? [] : undefined);
  }
  return true;
}

const eventType = ({ type }: Event): string => (type === EVENT_TYPE.delete ? 'DELETE' : 'PUT');

function printResponse(
  display: Display,
  response: WatchResponse,
  events: readonly Event[] | undefined,
): void {
  const { header = NO_HEADER, compactRevision, canceled } = response;
  const writeEvents = (label: string): void => {
    for (const each of events ?? []) {
      writeBuffered(`${label}${eventType(each)}\n`);
      if (each.prevKv) display.key(each.prevKv, 'Prev');
      display.key(each.kv!);
    }
  };
  display.show({
    simple: () => writeEvents(''),
    fields() {
      writeBuffered(display.header(header));
      writeEvents('"Type" : ');
    },
    json: () =>
      `${encodeJson({
        Header: goStruct(responseHeader, header),
        Events: events?.map((change) => goStruct(event, change)) ?? null,
        CompactRevision: compactRevision,
        Canceled: canceled,
        Created: false,
      })}\n`,
    protobuf: () => watchResponse.encode({ header, events: response.events, compactRevision, canceled }),
  });
}

async function runForEvent(
  [file = '', ...args]: readonly string[],
  change: Event,
  revision: number,
  environment: WatchCall['environment'],
): Promise<void> {
  const env = {
    ...environment,
    ETCD_WATCH_REVISION: String(revision),
    ETCD_WATCH_EVENT_TYPE: `"${eventType(change)}"`,
    ETCD_WATCH_KEY: quote(change.kv!.key),
    ETCD_WATCH_VALUE: quote(change.kv!.value),
  };
  let reason: string;
  try {
    const child = spawn(file, args, { env, stdio: ['ignore', 'inherit', 'inherit'] });
    const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
    if (code === 0) return;
    reason = signal ?? `exit status ${code}`;
  } catch (error) {
    reason = (error as Error).message;
  }
  throw new CtlError('failed', `command ${JSON.stringify(file)} failed: ${reason}`);
}

/** Runs the lines of stdin until it ends, a watch fails or stdout is closed. */
async function watchInteractively(call: WatchCall, presetKeys: readonly string[]): Promise<void> {
  if (call.operands.length > 0)
    throw new CtlError('badArguments', `${BAD_COUNT} (${flagText('interactive')} reads them from stdin)`);
  await call.client();
  const watches = new Set<Watch>();
  await new Promise<void>((resolve, reject) => {
    /** Resolves when the server has confirmed or rejected the watch, so that later lines apply to it. */
    const start = async (asked: Asked): Promise<void> => {
      const watch = await openWatch(call, asked);
      watches.add(watch);
      await new Promise<void>((onCreated) => {
        follow(call, watch, asked, onCreated).then((isCanceled) => {
          watches.delete(watch);
          return isCanceled ? onCreated() : resolve();
        }, reject);
      });
    };
    const runLines = async (): Promise<never> => {
      for (let line; (line = await call.stdin.line()) !== undefined;) {
        const words = splitWords(line);
        const asked =
          words[0] === 'watch' &&
          words.length + presetKeys.length > 1 &&
          askedInLine(call, words, presetKeys);
        if (words[0] === 'progress') for (const watch of watches) watch.requestProgress();
        else if (asked && !hasPrefixWithEnd(asked)) await start(asked);
        else
          writeError(`Invalid command ${line} (${asked ? PREFIX_WITH_END : 'use watch KEY or progress'})\n`);
      }
      throw new CtlError('invalidInput', 'error reading watch request line: EOF');
    };
    runLines().catch(reject);
  });
}

/** Reads a line of stdin. The flags of the command line are its defaults. */
function askedInLine({ given }: WatchCall, words: readonly string[], presetKeys: readonly string[]): Asked {
  const defaults = [...given]
    .filter(([name]) => name in FLAGS)
    .map(([name, value]) => `${flagText(name)}=${value}`);
  try {
    return askedWatch(readCtlArguments([...defaults, ...words], FLAGS, 1), presetKeys);
  } catch (error) {
    throw error instanceof UsageError ? new CtlError('badArguments', error.upstream ?? error.message) : error;
  }
}
