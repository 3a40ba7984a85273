import {
  CRON_PREFIX,
  DURABLE_PREFIX,
  FAILOVER_TEST_PREFIX,
  FOLLOW_PREFIX,
  IMAGE_AGE_PREFIX,
  MAINTENANCE_PREFIX,
  REHEARSAL_PREFIX,
} from '../../src/app/keys.ts';
import type { BackupDeps } from '../../src/handlers/backups/catalog.ts';
import type { followHandler } from '../../src/handlers/follow/follow.ts';
import type { Membership } from '../../src/handlers/nodes/membership.ts';
import type { pushHandler } from '../../src/handlers/releases/push/push.ts';
import type { appHandler } from '../../src/handlers/status/apps.ts';
import { createLogger } from '../../src/lib/logger.ts';
import { fakeMemory } from './memory.ts';

/** The features' per-app keys, as a peer passes them to the engine. */
export const APP_KEY_PREFIXES = [
  MAINTENANCE_PREFIX,
  CRON_PREFIX,
  FOLLOW_PREFIX,
  FAILOVER_TEST_PREFIX,
  REHEARSAL_PREFIX,
  IMAGE_AGE_PREFIX,
  DURABLE_PREFIX,
];

/** The dependencies of all handlers, so that one fake can be passed to several of them. */
export type TestContext = BackupDeps &
  Parameters<typeof appHandler>[0] &
  Parameters<typeof followHandler>[0] &
  Parameters<typeof pushHandler>[0] & { membership: Membership };

/**
 * Returns the dependencies for a handler or the engine. A test fakes only the members that its code
 * uses, and each of them only as far as needed. The names of the members are type-checked.
 */
export function fakeContext(fakes: { [Name in keyof TestContext]?: unknown }): TestContext {
  return {
    logger: createLogger({ level: 'silent' }),
    appKeyPrefixes: () => APP_KEY_PREFIXES,
    follows: () => new Map(),
    allowedNodes: () => [],
    memory: fakeMemory({}),
    gossip: { states: () => new Map(), contacts: () => new Map() },
    ...fakes,
  } as TestContext;
}
