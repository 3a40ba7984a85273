import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { ROLE_LEASE_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import {
  LEASE_CHECK_INTERVAL_MS,
  LEASE_RENEW_INTERVAL_MS,
  LEASE_RENEW_RETRY_MS,
  LEASE_RENEW_TIMEOUT_MS,
} from '../../lease/timing.ts';
import { sinceBootClock, whileAwakeClock } from '../../lib/clock.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';

// Elects one node for a role. As with the failover lease, the holder measures from before it sent
// a renewal, and the other nodes from when they saw it, so no two clocks are compared.

const VALID_MS = 6_000;
/** The margin after `VALID_MS` lets programs exit and the kernel remove an expired address. */
export const ROLE_TAKEOVER_AFTER_MS = 8_000;
const CANDIDATE_POLL_MS = 500;

/** One node's uninterrupted time in a role. */
export interface RoleTerm {
  /** Aborts when the lease expires or is lost, or when the peer stops. */
  signal: AbortSignal;
  /** Returns the time until the lease expires, unless it is renewed. */
  remainingMs(): number;
}

/** Replaces a renewal that Consul did not answer. */
export interface RoleConfirmations {
  /** Resolves once every other candidate has promised not to acquire the role. Throws otherwise. */
  request(signal: AbortSignal): Promise<void>;
  /** Skips `acquire` while a promise of this node is valid, and makes no promise while it runs. */
  unlessPromised(acquire: () => Promise<void>): Promise<void>;
}

interface Role {
  name: string;
  /** Omit this if the role is useless without Consul. */
  confirmations?: RoleConfirmations;
  /** Returns whether this node may acquire the role now. */
  isCandidate(): boolean;
  /** Returning releases the role at once. After an error, other nodes must wait for the expiry. */
  perform(term: RoleTerm): Promise<void>;
}

const leaseSchema = z.object({ holder: z.string() });

const withTimeout = (signal: AbortSignal): AbortSignal =>
  AbortSignal.any([signal, AbortSignal.timeout(LEASE_RENEW_TIMEOUT_MS)]);

/** Performs the role whenever this node holds its lease, until the signal aborts. Never throws. */
export async function competeForRole(
  { node, kv, logger }: { node: string; kv: Pick<Kv, 'get' | 'cas' | 'remove'>; logger: Logger },
  role: Role,
  signal: AbortSignal,
): Promise<void> {
  const key = `${ROLE_LEASE_PREFIX}${role.name}`;
  const isOwn = ({ value }: KvEntry): boolean => readJson(value, leaseSchema)?.holder === node;
  const read = (until: AbortSignal) => kv.get(key, { consistent: true, signal: withTimeout(until) });
  let observed = { index: 0, since: 0 };
  let held = { index: 0, until: 0 };
  const remainingMs = (): number => held.until - sinceBootClock.now();

  async function write(index: number, until: AbortSignal): Promise<boolean> {
    const sentAt = sinceBootClock.now();
    const value = JSON.stringify({ holder: node, nonce: randomUUID() });
    const written = await kv.cas(key, value, index, withTimeout(until));
    if (written !== undefined) held = { index: written, until: sentAt + VALID_MS };
    return written !== undefined;
  }

  async function compete(): Promise<void> {
    const entry = await read(signal);
    const index = entry?.modifyIndex ?? 0;
    if (index !== observed.index) observed = { index, since: whileAwakeClock.now() };
    const isFree = !entry || isOwn(entry) || whileAwakeClock.now() - observed.since >= ROLE_TAKEOVER_AFTER_MS;
    if (!isFree || !role.isCandidate()) return;
    const acquire = async (): Promise<void> => {
      if (await write(index, signal)) await runTerm();
    };
    await (role.confirmations ? role.confirmations.unlessPromised(acquire) : acquire());
  }

  /** Returns false if another node has the lease. */
  async function renew(until: AbortSignal): Promise<boolean> {
    if (await write(held.index, until)) return true;
    // An earlier renewal may have been applied although its response was lost.
    const entry = await read(until);
    return entry !== undefined && isOwn(entry) && (await write(entry.modifyIndex, until));
  }

  async function renewOrConfirm(until: AbortSignal): Promise<boolean> {
    try {
      return await renew(until);
    } catch (thrown) {
      if (!role.confirmations) throw thrown;
      const sentAt = sinceBootClock.now();
      await role.confirmations.request(withTimeout(until));
      held.until = sentAt + VALID_MS;
      return true;
    }
  }

  async function runTerm(): Promise<void> {
    const ended = new AbortController();
    const term = AbortSignal.any([signal, ended.signal]);
    const end = (): void => ended.abort(new CoveyError('cancelled', `${node} has lost the lease.`));
    const onError = ({ message }: Error): void =>
      logger.debug({ role: role.name }, `Cannot renew the lease: ${message}`);
    const options = { intervalMs: LEASE_RENEW_INTERVAL_MS, retryMs: LEASE_RENEW_RETRY_MS, onError };
    const endOnExpiry = () =>
      poll(() => remainingMs() > 0 || end(), { intervalMs: LEASE_CHECK_INTERVAL_MS }, term);
    const upkeep = Promise.all([
      poll(async () => (await renewOrConfirm(term)) || end(), options, term),
      endOnExpiry(),
    ]);
    logger.info({ role: role.name }, 'This node has acquired the role');
    try {
      await role.perform({ signal: term, remainingMs });
    } finally {
      end();
      await upkeep;
    }
    // A peer that is stopping releases the lease too.
    const deadline = AbortSignal.timeout(LEASE_RENEW_TIMEOUT_MS);
    const entry = await read(deadline);
    if (entry && isOwn(entry)) await kv.remove(key, entry.modifyIndex, deadline);
  }

  const onError = ({ message }: Error): void =>
    logger.warn({ role: role.name }, `Cannot hold the role: ${message}`);
  await poll(compete, { intervalMs: CANDIDATE_POLL_MS, onError }, signal);
}
