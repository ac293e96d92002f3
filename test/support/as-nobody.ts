/** Runs test code as an unprivileged user. */

/** Id of the unprivileged user, and of its group. */
export const NOBODY = 65534;

/** Runs `act` as an unprivileged user if the tests run as root, since root can read every file. */
export function asNobody<T>(act: () => T): T {
  if (process.geteuid?.() !== 0) return act();
  process.seteuid!(NOBODY);
  try {
    return act();
  } finally {
    process.seteuid!(0);
  }
}
