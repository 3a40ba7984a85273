import { exclusionFile, rejoinRequestFile } from '../config/exclusion-files.ts';
import type { Config } from '../config/schema.ts';
import { createConsulClient } from '../consul/client.ts';
import { createDockerEngine } from '../docker/engine.ts';
import { tlsPathsOf } from '../handlers/certificates/renewal.ts';
import {
  type ExclusionDeps,
  excludeThisNode,
  rejoinRecoveredCluster,
  stopExcludedServices,
} from '../handlers/nodes/recovery/exclusion.ts';
import { openNodeRecovery } from '../handlers/nodes/recovery/node-recovery.ts';
import type { RecoveryRecord } from '../handlers/nodes/recovery/record.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { pathExists, readIfExists } from '../lib/files.ts';
import type { Logger } from '../lib/logger.ts';
import { poll } from '../lib/retry.ts';
import { openLiveTls } from '../rpc/tls.ts';
import { exitWithin } from './stale-mounts.ts';
import { recordStartFailure } from './start-failure.ts';

const POLL_INTERVAL_MS = 2_000;
/** Docker completes the stop requests that it has received, even if the peer exits. */
const EXIT_TIMEOUT_MS = 5_000;

/**
 * Returns the reaction to a recovery that excludes this node. The process exits without a normal
 * shutdown, which would let operations continue. Docker restarts it into `waitWhileExcluded`.
 */
export function exitAsExcluded(
  deps: ExclusionDeps,
  logger: Logger,
): (record: RecoveryRecord) => Promise<void> {
  return async (record) => {
    logger.error('Stopping this node, because the cluster was recovered without it');
    process.exitCode = 1;
    exitWithin(EXIT_TIMEOUT_MS);
    await excludeThisNode(deps, record).catch((thrown) => logger.error(asCoveyError(thrown).message));
    process.exit();
  };
}

/**
 * Keeps an excluded node's services stopped until it has rejoined or the signal aborts. Returns
 * immediately if the node is not excluded.
 */
export async function waitWhileExcluded(config: Config, logger: Logger, signal: AbortSignal): Promise<void> {
  const reason = await readIfExists(exclusionFile(config.state));
  if (reason === undefined) return;
  const error = new CoveyError('refused', `${reason} Its apps are stopped, and their data is retained.`, {
    hint: 'Run `covey cluster rejoin` on this node. See docs/guides/lost-majority.md.',
  });
  logger.error({ hint: error.hint }, error.message);
  await recordStartFailure(config.state, error);

  const { node } = config;
  const deps = { config, docker: createDockerEngine({ socket: config.docker.socket }) };
  const tls = config.tls.enabled ? await openLiveTls({ paths: tlsPathsOf(config), node, logger }) : undefined;
  const consul = createConsulClient(config.consul);
  const recovery = await openNodeRecovery({
    ...deps,
    consul,
    // The Consul agent of an excluded node is stopped.
    recentMembers: () => undefined,
    tls,
    logger,
    onExcluded: exitAsExcluded(deps, logger),
  });
  const rejoined = new AbortController();
  await poll(
    async () => {
      // A boot or `docker compose up` starts some of them again.
      await stopExcludedServices(deps);
      if (!(await pathExists(rejoinRequestFile(config.state)))) return;
      await rejoinRecoveredCluster(deps, recovery, signal);
      rejoined.abort();
    },
    { intervalMs: POLL_INTERVAL_MS, onError: ({ message, hint }) => logger.error({ hint }, message) },
    AbortSignal.any([signal, rejoined.signal]),
  );
  consul.close();
}
