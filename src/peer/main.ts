import { once } from 'node:events';
import { loadCaller } from '../config/caller.ts';
import { loadConfig } from '../config/load.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogger } from '../lib/logger.ts';
import { endWithin, sharedPaths, untilCutOff } from './cut-off.ts';
import { startPeer } from './peer.ts';
import { clearStartFailure, recordStartFailure } from './start-failure.ts';

/** sysexits.h: the configuration is wrong. A supervisor need not try again. */
const EX_CONFIG = 78;

/** As Docker gives it by docker-compose.yml (`stop_grace_period`), in milliseconds. */
const LONGEST_STOP = 30_000;

/** The daemon: settings, start, and a clean stop on SIGTERM or SIGINT. */
async function main(): Promise<void> {
  const config = await configOrExit();
  const logger = createLogger({ level: config.log.level, name: config.node });
  const stopping = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  const over = new AbortController();
  // From the beginning: Docker may start anew while the peer still starts.
  const cutOff = untilCutOff(sharedPaths(config), over.signal);
  try {
    const peer = await startPeer(config, logger).catch(async (thrown: unknown) => {
      await recordStartFailure(config.state, asCoveyError(thrown));
      throw thrown;
    });
    await clearStartFailure(config.state);
    const reason = await Promise.race([stopping.then(() => undefined), cutOff]);
    if (reason) {
      logger.error({ hint: reason.hint }, reason.message);
      process.exitCode = 1;
      endWithin(LONGEST_STOP);
    }
    logger.info('Stopping the peer');
    await peer.stop();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    logger.fatal({ err: error, hint: error.hint }, error.message);
    process.exitCode = 1;
  } finally {
    over.abort();
  }
}

async function configOrExit() {
  try {
    return loadConfig();
  } catch (thrown) {
    const error = asCoveyError(thrown);
    process.stderr.write(`${error.message}\n${error.hint ?? ''}\n`);
    await recordStartFailure(loadCaller().stateDir, error);
    process.exit(EX_CONFIG);
  }
}

await main();
