import { loadCliEnvironment } from '../config/cli-environment.ts';
import { loadNodeConfig } from '../config/load.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogger } from '../lib/logger.ts';
import { onStopSignal } from '../lib/stop-signal.ts';
import { waitWhileExcluded } from './excluded.ts';
import { startPeer } from './peer.ts';
import { exitWithin, hostMountedPaths, waitForStaleMount } from './stale-mounts.ts';
import { clearStartFailure, recordStartFailure } from './start-failure.ts';

/** The exit status for an invalid configuration (sysexits.h). A supervisor need not retry. */
const EX_CONFIG = 78;

/** Matches `stop_grace_period` in docker-compose.yml. */
const STOP_TIMEOUT_MS = 30_000;

/** Leaves time to write the log. */
const FAILURE_EXIT_MS = 1_000;

/** Runs the daemon: loads the settings, starts the peer, and stops it on SIGTERM or SIGINT. */
async function main(): Promise<void> {
  const nodeConfig = await configOrExit();
  const { config } = nodeConfig;
  const logger = createLogger({ level: config.log.level, name: config.node });
  const stopping = new Promise<void>(onStopSignal);
  const finished = new AbortController();
  // Watch from the start, because Docker may restart while the peer is still starting.
  const staleMount = waitForStaleMount(hostMountedPaths(config), finished.signal);
  const interrupted = new AbortController();
  void Promise.race([stopping, staleMount]).then(() => interrupted.abort());
  try {
    await waitWhileExcluded(config, logger, interrupted.signal);
    if (interrupted.signal.aborted) return;
    const peer = await startPeer(nodeConfig, logger).catch(async (thrown: unknown) => {
      await recordStartFailure(config.state, asCoveyError(thrown));
      throw thrown;
    });
    await clearStartFailure(config.state);
    const reason = await Promise.race([stopping.then(() => undefined), staleMount]);
    if (reason) {
      logger.error({ hint: reason.hint }, reason.message);
      process.exitCode = 1;
      exitWithin(STOP_TIMEOUT_MS);
    }
    logger.info('Stopping the peer');
    await peer.stop();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    logger.fatal({ err: error, hint: error.hint }, error.message);
    process.exitCode = 1;
    // The servers that have started would keep the process alive, and it would keep renewing the lease.
    exitWithin(FAILURE_EXIT_MS);
  } finally {
    finished.abort();
  }
}

async function configOrExit() {
  try {
    return loadNodeConfig();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    process.stderr.write(`${error.message}\n${error.hint ?? ''}\n`);
    await recordStartFailure(loadCliEnvironment().stateDir, error);
    process.exit(EX_CONFIG);
  }
}

await main();
