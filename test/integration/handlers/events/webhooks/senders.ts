import { afterEach, beforeEach } from 'vitest';
import { createWebhookLoader } from '../../../../../src/handlers/events/webhooks/channels.ts';
import type { WebhookDeliveryLimits } from '../../../../../src/handlers/events/webhooks/queue.ts';
import { createWebhooks } from '../../../../../src/handlers/events/webhooks/webhooks.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { loadConfig } from '../../../../support/config.ts';
import { mutableMemory } from '../../../../support/mutable-memory.ts';
import { createSharedGossip } from '../../../../support/shared-gossip.ts';
import { createCleanup } from '../../../peer/support.ts';

export const APP = 'shop_master.ddb14';
export const node = (name: string) => ({ name, reachable: true, version: '1.0.0', generation: 7 });
export const nodes = [node('node1'), node('node2')];

/** The senders of one test share their gossip, and stop after the test. */
export function useSenders() {
  const cleanup = createCleanup();
  let joinGossip: ReturnType<typeof createSharedGossip>;
  beforeEach(() => {
    joinGossip = createSharedGossip();
  });
  afterEach(() => cleanup.run());

  /** Starts a node's webhook sender with these settings. */
  async function startSender(
    settings: readonly object[],
    options: {
      limits?: Partial<WebhookDeliveryLimits>;
      name?: string;
      hasLiveRecords?: () => boolean;
      uiOrigin?: string;
    } = {},
  ) {
    const { name = 'node1', limits, hasLiveRecords = () => true } = options;
    const lines: Record<string, unknown>[] = [];
    const logger = createLogger({ level: 'info' }, { write: (line) => lines.push(JSON.parse(line)) });
    const memory = mutableMemory({ nodes });
    const env = { COVEY_WEBHOOKS: JSON.stringify(settings) };
    const { webhooks } = loadConfig({ env, readFile: () => undefined, hostname: name });
    const hooks = await createWebhookLoader(logger)(webhooks);
    for (const hook of hooks)
      if ('channel' in hook) hook.channel.limits = { ...hook.channel.limits, retryDelay: 5, ...limits };
    const sender = createWebhooks(
      {
        node: name,
        memory,
        hasLiveRecords,
        gossip: joinGossip(name),
        logger,
        uiOrigin: () => options.uiOrigin,
      },
      hooks,
    );
    const stop = new AbortController();
    const running = sender.run(stop.signal);
    // The sender has observed the initial cluster state once all pending promise callbacks have run.
    await new Promise(setImmediate);
    cleanup.add(async () => {
      stop.abort();
      await running;
    });
    const operation = (requestId: string, phase: 'started' | 'done' | 'failed' = 'done', options = {}) =>
      sender.operation({ app: APP, kind: 'deploy', requestId, by: 'alice', phase, ...options });
    return { memory, operation, lines, made: sender };
  }

  return { cleanup, startSender };
}
