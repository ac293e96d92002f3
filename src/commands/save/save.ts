/** `snapshot save`: writes a verified backup of a running server or of a stopped member. */
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import { readConnectionOrHost } from '../../host/options.ts';
import { onlyMember } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { optionName } from '../../ui/options.ts';
import type { SaveOptions, SaveResult } from './types.ts';

/** Flags that apply only to a stopped member. */
const OFFLINE_FLAGS = ['wal-dir', 'target-version', 'ignore-cluster-id', 'keep-tail', 'accept-loss'];

export async function save(
  { fromCommand, ...options }: SaveOptions & { fromCommand?: { isCompatible: boolean } },
  context: Context,
): Promise<SaveResult> {
  const { dataDir, output, endpoints = [] } = options;
  if (dataDir !== undefined && endpoints.every((url) => url === '')) {
    const { saveSnapshot } = await import('./stopped-member.ts');
    return await saveSnapshot({ ...options, dataDir }, context);
  }
  const server = dataDir === undefined ? onlyMember(await readConnectionOrHost(options, context)) : undefined;
  if (server === undefined) {
    throw new UsageError(
      'usage.arguments',
      `snapshot save takes either ${flagText('endpoints')} or ${flagText('data-dir')}`,
      { hint: 'use the endpoint of a running server, or the data directory of a stopped one' },
    );
  }
  const offline = OFFLINE_FLAGS.find((name) => (Reflect.get(options, optionName(name)) ?? false) !== false);
  if (offline)
    throw new UsageError('usage.arguments', `${flagText(offline)} requires ${flagText('data-dir')}`);
  const { fetchSnapshot } = await import('../../output/capture/fetch.ts');
  const { warnWithoutLeader } = await import('../../client/member-choice.ts');
  const fetched = await fetchSnapshot({ ...server, output, keepsBytes: fromCommand?.isCompatible }, context);
  await warnWithoutLeader(server, context);
  return {
    path: null,
    endpoint: server.endpoint,
    output,
    verdict: null,
    revision: fetched.revision,
    keyCount: fetched.keyCount,
    storageVersion: fetched.serverVersion ?? null,
    sizeBytes: fetched.sizeBytes,
    hash: null,
    sha256: fetched.sha256.toHex(),
    replay: null,
    warnings: fetched.warnings,
    tookMs: Math.round(fetched.tookMs),
  };
}
