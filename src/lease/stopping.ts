import { projectOf } from '../app/identity.ts';
import type { Engine } from '../docker/engine.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { LEASE_STOP_TIMEOUT_MS } from './timing.ts';

/**
 * Stops all containers of the apps in parallel. Never throws. Returns the apps that were running,
 * and those that could not be stopped.
 */
export type StopApps = (
  apps: readonly string[],
  options: { graceSeconds: number },
) => Promise<{ ran: string[]; failed: string[] }>;

/** Stops through Docker, so that the containers' restart policies do not start them again. */
export function createAppStopper(
  engine: Pick<Engine, 'containers' | 'stopContainer'>,
  logger: Pick<Logger, 'error'>,
): StopApps {
  return async (apps, { graceSeconds }) => {
    const ran: string[] = [];
    const failed: string[] = [];
    await Promise.all(
      apps.map(async (app) => {
        const timeout = AbortSignal.timeout(LEASE_STOP_TIMEOUT_MS);
        try {
          const containers = await engine.containers({ project: projectOf(app), signal: timeout });
          const running = containers.filter(({ state }) => !['created', 'exited', 'dead'].includes(state));
          if (running.length === 0) return;
          ran.push(app);
          await Promise.all(
            running.map(({ id }) => engine.stopContainer(id, { graceSeconds, signal: timeout })),
          );
        } catch (thrown) {
          failed.push(app);
          logger.error({ app }, `Cannot stop the app, will retry: ${asCoveyError(thrown).message}`);
        }
      }),
    );
    return { ran, failed };
  };
}
