/**
 * Notifies systemd that the server is ready or stopping. Node cannot send datagrams on a unix socket, so
 * `systemd-notify` sends them on behalf of this process. That requires root, or `NotifyAccess=all` in the unit.
 */
import { execFile } from 'node:child_process';

/** The program that sends the datagram. */
const PROGRAM = 'systemd-notify';
const TIME_LIMIT_MS = 5000;

export type NotifyState = 'READY=1' | 'STOPPING=1';

/**
 * Sends the state to the supervisor (systemd). Returns false if the process has no supervisor. Throws if
 * `systemd-notify` fails or is missing.
 */
export async function notifySupervisor(
  state: NotifyState,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<boolean> {
  if (!environment['NOTIFY_SOCKET']) return false;
  const args = [`--pid=${process.pid}`, state];
  await new Promise<void>((resolve, reject) => {
    execFile(PROGRAM, args, { env: { ...environment }, timeout: TIME_LIMIT_MS }, (error) => {
      if (error) reject(error);
      else resolve();
    });
  });
  return true;
}
