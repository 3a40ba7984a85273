import type { ConsulClient } from './client.ts';

/** Consul itself tries to reconnect to failed members at this interval. */
const CONSUL_RECONNECT_MS = 30_000;

/** The agent gives a connection up after 10 s. */
const JOIN_TIMEOUT_MS = 15_000;

/**
 * Returns a function that makes the agent reconnect to the members that have just failed. A node that was
 * paused has missed the news of its failure, and stays `failed` until another agent connects to it. Call
 * the function on each poll, with the gossip address of each failed member. It never throws.
 */
export function createMemberReconnector(
  consul: Pick<ConsulClient, 'putJson'>,
): (failed: readonly string[]) => void {
  let failedAt = new Map<string, number>();
  const connecting = new Set<string>();

  async function connect(address: string): Promise<void> {
    connecting.add(address);
    try {
      await consul.putJson(`/agent/join/${encodeURIComponent(address)}`, undefined, {
        timeoutMs: JOIN_TIMEOUT_MS,
      });
    } catch {
      // The member is still down, which the member list shows.
    }
    connecting.delete(address);
  }

  return (failed) => {
    const now = performance.now();
    failedAt = new Map(failed.map((address) => [address, failedAt.get(address) ?? now]));
    for (const [address, since] of failedAt)
      if (now - since < CONSUL_RECONNECT_MS && !connecting.has(address)) void connect(address);
  };
}
