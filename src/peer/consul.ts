import { randomUUID } from 'node:crypto';
import type { Config } from '../config/schema.ts';
import { claimSessionName } from '../consul/claims.ts';
import { type ConsulClient, createConsulClient } from '../consul/client.ts';
import { createKv } from '../consul/kv.ts';
import { createLocks, lockSessionName } from '../consul/lock.ts';
import { createConsulMembers, type StoredNodes } from '../consul/members.ts';
import { createServiceRegistry } from '../consul/registration.ts';
import { destroySessions } from '../consul/session.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';

/** Creates the peer's Consul adapters, which share one client. */
export function createNodeConsul({ consul }: Pick<Config, 'consul'>, storedNodes: StoredNodes) {
  const client = createConsulClient(consul);
  // Without a Consul token the nodes share no secret, and each recognizes only its own checks.
  const ownKey = randomUUID();
  const checkProofKey = () => client.token() ?? ownKey;
  return {
    client,
    checkProofKey,
    kv: createKv(client, { dampsEmptyWatches: true }),
    /**
     * A KV store whose requests go ahead of all others, because a lease that is renewed late is
     * lost.
     */
    urgentKv: createKv({ ...client, call: (run, options) => client.call(run, { ...options, urgent: true }) }),
    locks: createLocks(client),
    members: createConsulMembers(client, storedNodes),
    registration: createServiceRegistry(client, checkProofKey),
  };
}

/**
 * Destroys the sessions of a previous peer on this node, so that its locks and claims are released
 * now and not after their TTL.
 */
export async function destroyStaleSessions(
  client: ConsulClient,
  node: string,
  { logger, signal }: { logger: Logger; signal: AbortSignal },
): Promise<void> {
  try {
    for (const name of [lockSessionName(node), claimSessionName(node)])
      await destroySessions(client, name, signal);
  } catch (thrown) {
    logger.warn(
      `Cannot destroy the peer's old Consul sessions, so they are left to expire: ${asCoveyError(thrown).message}`,
    );
  }
}
