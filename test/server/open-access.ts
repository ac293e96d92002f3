/** Access objects for tests in which authentication is always disabled. */
import { AccessStats } from '../../src/server/auth/access-stats.ts';
import { Access } from '../../src/server/auth/access.ts';
import type { TokenProvider } from '../../src/server/auth/tokens.ts';
import type { AuthOptions } from '../../src/server/services.ts';
import { Users } from '../../src/store/apply/users.ts';
import { Overlay } from '../../src/store/backend/overlay.ts';

const NO_TOKENS: TokenProvider = {
  count: 0,
  prefix: () => '',
  assign: () => '',
  infoOf: () => 'unknown',
  invalidate() {},
  clear() {},
  close() {},
};

/** Auth options that work with any core. */
export const OPEN_AUTH: AuthOptions = {
  tokens: NO_TOKENS,
  passwords: { hash: async () => '', matches: async () => false },
  bcryptCost: 4,
  isNamedByCertificate: false,
  isAuthSkipped: false,
};

export const OPEN_ACCESS = new Access({
  authority: {
    users: new Users(new Overlay({ get: () => undefined, scan: () => [] })),
    leases: { keysOf: () => [] },
  },
  tokens: NO_TOKENS,
  isNamedByCertificate: false,
  stats: new AccessStats(),
});
