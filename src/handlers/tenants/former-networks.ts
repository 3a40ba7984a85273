import { formerNetworksOf, leaveIdleFormerNetworks } from '../../docker/addresses/former-networks.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Watched } from '../../lib/watched.ts';

/** HAProxy resolves a container's new address well within this time. */
const INTERVAL_MS = 5_000;

/**
 * Disconnects the containers that have moved to their app's proxy network from their former one, as
 * soon as they have no connections there. Runs until the signal aborts.
 */
export function releaseFormerNetworks(
  deps: {
    engine: Pick<Engine, 'exec' | 'disconnect'>;
    containers: Pick<Watched<readonly Container[]>, 'get'>;
    logger: Pick<Logger, 'warn'>;
    intervalMs?: number;
  },
  signal: AbortSignal,
): Promise<void> {
  const { engine, containers, logger, intervalMs = INTERVAL_MS } = deps;
  let seen = new Set<string>();
  const pass = async () => {
    const moved = containers.get().filter((each) => formerNetworksOf(each).length > 0);
    // HAProxy may still use the former address of a container that has only just moved.
    const settled = moved.filter(({ id }) => seen.has(id));
    seen = new Set(moved.map(({ id }) => id));
    for (const container of settled) await leaveIdleFormerNetworks(engine, container, signal);
  };
  const onError = ({ message }: Error) =>
    logger.warn(`Cannot disconnect a container from its former proxy network: ${message}`);
  return poll(pass, { intervalMs, onError }, signal);
}
