/** The error of a migration whose commit has begun. The operator must not assume that the old etcd still starts. */
import { CorruptError, RefusedError, ToolError } from '../../errors.ts';
import { describeFailure } from '../../ui/exit.ts';
import { flagText } from '../../ui/flags.ts';
import { hintSteps } from '../../base/text/step.ts';

/** Returns `error` with the same code and exit code, and with the doubt in its message. */
export function withVersionDoubt(error: unknown, target: string): ToolError {
  const { code, message, where } = describeFailure(error);
  const ErrorClass = [CorruptError, RefusedError].find((known) => error instanceof known) ?? ToolError;
  const check = `before you start etcd, repeat the command with ${flagText('dry-run')}, which shows the version`;
  return new ErrorClass(code, `the member's version may have changed to ${target}: ${message}`, {
    ...(where && { where }),
    ...(error instanceof ToolError && error.affects && { affects: error.affects }),
    hint: [check, ...(error instanceof ToolError ? hintSteps(error) : [])],
    cause: error,
  });
}
