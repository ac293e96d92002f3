/** The options of `k8s extract`, and its library function. */
import { argument, sh } from '../../bytes/text/shell.ts';
import { type FindingSink, UsageError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import type { ExtractOptions, ExtractReport } from '../../ops/inspect/k8s/extract.ts';
import { callLenient } from '../call.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import { OBJECT_OPERANDS, objectsOptions } from '../object-flags.ts';
import type { DamageOptions, OptionsOf } from '../options.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';

export const K8S_EXTRACT_FLAGS = {
  output: {
    kind: 'text',
    short: 'o',
    writes: 'plain',
    text: 'Write the manifests to this directory, which must be absent or empty',
    isRequired: true,
  },
  namespace: SHARED_FLAGS.namespace,
  selector: SHARED_FLAGS.selector,
  'apply-ready': {
    kind: 'boolean',
    text: 'Omit status, ids, addresses and generated objects, for kubectl apply',
  },
  deleted: { kind: 'boolean', text: 'Write what was deleted after --rev or --until, as it last was' },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

const FLAGS = { ...K8S_EXTRACT_FLAGS, ...OBJECT_OPERANDS };

/** The options of {@link k8sExtract}. */
export type K8sExtractOptions = OptionsOf<typeof FLAGS> & DamageOptions;

/** Writes objects as manifests. The result is partial if `unreadable` is not empty. Throws `restore.target-exists`, and like `k8sGet`. */
export function k8sExtract(input: string, options: K8sExtractOptions): Promise<ExtractReport> {
  return callLenient({ flags: FLAGS, inputs: [input], options }, async (call, context, sink) => {
    const { kind, name } = call.flags;
    const { extractObjects } = await import('../../ops/inspect/k8s/extract.ts');
    return await extractObjects(
      input,
      { ...readExtractOptions(input, call, sink, context), kind, name },
      context,
    );
  });
}

export function readExtractOptions(
  input: string,
  call: FlagCall<typeof K8S_EXTRACT_FLAGS>,
  report: FindingSink,
  context: Context,
): ExtractOptions {
  const { flags } = call;
  if (flags.deleted && flags.rev === 0 && flags.until === undefined)
    throw new UsageError('usage', `${flagText('deleted')} needs ${flagText('rev')} or ${flagText('until')}`, {
      hint: `to find the revision: ${sh`etcdkit k8s deleted ${argument(input)}`}`,
    });
  return {
    ...objectsOptions(call, report, context),
    directory: flags.output,
    isApplyReady: flags['apply-ready'],
    isOnlyDeleted: flags.deleted,
  };
}
