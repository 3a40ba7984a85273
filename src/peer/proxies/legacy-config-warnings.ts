import type { AppRecord } from '../../app/record.ts';
import { appsOfMaster } from '../../cluster/app-queries.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Logger } from '../../lib/logger.ts';
import { yieldToEventLoop } from '../../lib/sleep.ts';
import { caddyfileViolations } from '../../render/caddyfile/problems.ts';
import { storedHaproxyViolations } from '../../render/haproxy/checks.ts';

/**
 * Returns a function that logs the lines in the CADDYFILE and HAPROXY of this master's apps that a
 * new commit could no longer contain. Such lines are still served. Each record is checked once. A
 * thousand apps take a second, so the function yields to the event loop between apps.
 */
export function createLegacyConfigWarner(
  node: string,
  logger: Pick<Logger, 'warn'>,
  signal: AbortSignal,
): (view: ClusterView | undefined) => Promise<void> {
  const seen = new WeakSet<AppRecord>();
  return async (view) => {
    const nodes = view?.members.map(({ address }) => address);
    for (const { name: app, record } of appsOfMaster(node, view)) {
      if (seen.has(record)) continue;
      seen.add(record);
      await yieldToEventLoop();
      if (signal.aborted) return;
      for (const violation of [
        ...caddyfileViolations(record.caddyfile, nodes),
        ...storedHaproxyViolations(record.haproxy),
      ])
        logger.warn(
          { app },
          `The app's proxy configuration is still served, but would be rejected in a new commit: ${violation}`,
        );
    }
  };
}
