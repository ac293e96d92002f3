/** Opens the outputs of the server log. */
import { openSync, writeSync } from 'node:fs';
import { ToolError } from '../../errors.ts';
import type { LogSettings } from '../../server/config.ts';
import type { ServerLog } from '../../server/log.ts';
import { writeError, writeOut } from '../../ui/output.ts';
import { zapLog } from '../../ui/zap-log.ts';

type Write = (line: string) => void;

/** Opens the outputs. Throws `server.log` for a file that cannot be opened. */
export function serverLog(settings: LogSettings, open: (output: string) => Write = openOutput): ServerLog {
  const outputs = settings.outputs.map(open);
  const write = (line: string): void => {
    for (const output of outputs) output(line);
  };
  const { level, format } = settings;
  return zapLog({ dialect: 'server', format, level, caller: 'etcdkit/serve', write });
}

function openOutput(output: string): Write {
  if (output === 'stderr') return writeError;
  if (output === 'stdout') return unbroken(output, writeOut);
  let file: number;
  try {
    file = openSync(output, 'a', 0o644);
  } catch (cause) {
    throw new ToolError('server.log', `cannot open the log file: ${(cause as Error).message}`, {
      where: { file: output },
      cause,
    });
  }
  return unbroken(output, (line) => writeSync(file, line));
}

/** Wraps `write` so that a failure is reported once and, as in etcd, does not stop the server. */
function unbroken(output: string, write: (line: string) => unknown): Write {
  let isBroken = false;
  return (line) => {
    try {
      write(line);
      isBroken = false;
    } catch (error) {
      if (!isBroken) writeError(`cannot write to ${output}: ${(error as Error).message}\n`);
      isBroken = true;
    }
  };
}
