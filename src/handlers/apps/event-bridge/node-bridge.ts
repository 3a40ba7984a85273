import { createClaims } from '../../../consul/claims.ts';
import { createConsulEvents } from '../../../consul/events.ts';
import { poll } from '../../../lib/retry.ts';
import type { Core, Feature } from '../../feature.ts';
import { runEventBridge } from './event-bridge.ts';
import { eventHandler, eventsHandler } from './handlers.ts';

const PRUNE_INTERVAL_MS = 60 * 60_000;

/** Long enough for Consul to elect a new leader, and for a peer to restart. */
const RETRY_DELAY_MS = 5_000;

/**
 * Turns Consul events into deploys, migrations and destroys.
 * @param reconciler is ready once this node has tried to start its apps. Events wait for that.
 */
export function createNodeEventBridge(
  { config, consul, cluster: { node, logger }, assembled }: Core,
  reconciler: { ready: Promise<void> },
) {
  const claims = createClaims(consul.client, node);
  const events = createConsulEvents(consul.client);
  const deps = { node, logger, events: { ...claims, fire: events.fire, enabled: config.events } };
  return {
    handlers: { Cluster: { Event: eventHandler(deps), Events: eventsHandler(deps) } },
    tasks: {
      'Consul events': async (signal) => {
        await reconciler.ready;
        if (!config.events || signal.aborted) return;
        await runEventBridge({
          node,
          events,
          claims,
          cluster: assembled().calls,
          logger,
          retryDelayMs: RETRY_DELAY_MS,
          signal,
        });
      },
      // Every peer does this, which is harmless.
      'pruning of old events': (signal) =>
        poll(
          () => claims.prune(new Date(), signal),
          { intervalMs: PRUNE_INTERVAL_MS, waitsFirst: true },
          signal,
        ),
    },
    close: () => claims.close(),
  } satisfies Feature;
}
