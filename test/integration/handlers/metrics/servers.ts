import type { Config } from '../../../../src/config/schema.ts';
import { createMetrics } from '../../../../src/handlers/metrics/metrics.ts';
import { registerNodeGauges, type ScrapeState } from '../../../../src/handlers/metrics/node-gauges.ts';
import { serveMonitoring } from '../../../../src/handlers/metrics/server.ts';
import type { Logger } from '../../../../src/lib/logger.ts';
import type { AuthenticateCaller } from '../../../../src/rpc/handler.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { populatedState } from '../../../unit/handlers/metrics/scrape-states.ts';
import { createCleanup } from '../../peer/support.ts';

export const cleanup = createCleanup();

/** Returns a logger that records the level, text and hint of each message in `logLines`. */
export function createRecordingLogger() {
  const logLines: [level: 'warn' | 'error', text: string, hint?: string][] = [];
  const logger = {
    warn: (text: string) => logLines.push(['warn', text]),
    error: ({ hint }: { hint: string }, text: string) => logLines.push(['error', text, hint]),
  } as unknown as Logger;
  return { logLines, logger };
}

/** Starts a real metrics server on a free port. By default it reports `populatedState`. */
export async function startMetricsServer(
  options: {
    metrics?: Partial<Config['metrics']>;
    insecure?: boolean;
    tls?: TlsMaterial;
    picture?: ScrapeState;
    logger?: Logger;
    recognise?: AuthenticateCaller;
  } = {},
) {
  const {
    insecure = false,
    tls,
    picture: state = populatedState,
    logger = createRecordingLogger().logger,
    recognise,
  } = options;
  const metrics = createMetrics('1.2.3');
  registerNodeGauges(metrics.registry, () => state);
  const server = await serveMonitoring({
    config: { metrics: { enabled: true, host: '127.0.0.1', port: 0, ...options.metrics }, insecure },
    tls,
    registry: metrics.registry,
    checks: () => state.checks,
    logger,
    recognise,
  });
  cleanup.add(server.close);
  return { ...server, metrics, url: `http://127.0.0.1:${server.port}` };
}
