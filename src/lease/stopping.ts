import { projectOf } from '../app/identity.ts';
import type { Engine } from '../docker/engine.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { LEASE_STOP_TIMEOUT_MS, MAX_GRACEFUL_STOPS } from './timing.ts';

/**
 * Stops all containers of the apps in parallel, without the grace period if there are more than
 * `MAX_GRACEFUL_STOPS`. Never throws. Returns the apps that were running, and those that could not
 * be stopped.
 */
export type StopApps = (
  apps: readonly string[],
  options: { graceSeconds: number },
) => Promise<{ ran: string[]; failed: string[] }>;

/** Stops through Docker, so that the containers' restart policies do not start them again. */
export function createAppStopper(
  engine: Pick<Engine, 'activeContainers' | 'stopContainer'>,
  logger: Pick<Logger, 'error'>,
): StopApps {
  async function findContainers(apps: readonly string[], signal: AbortSignal) {
    const byProject = Map.groupBy(await engine.activeContainers({ signal }), ({ project }) => project);
    return apps.flatMap((app) => (byProject.get(projectOf(app)) ?? []).map(({ id }) => ({ app, id })));
  }

  return async (apps, options) => {
    const signal = AbortSignal.timeout(LEASE_STOP_TIMEOUT_MS);
    const errors = new Map<string, unknown>();
    const containers = await findContainers(apps, signal).catch((thrown) => {
      for (const app of apps) errors.set(app, thrown);
      return [];
    });

    const graceSeconds = containers.length > MAX_GRACEFUL_STOPS ? 0 : options.graceSeconds;
    await Promise.all(
      containers.map(({ app, id }) =>
        engine.stopContainer(id, { graceSeconds, signal }).catch((thrown) => errors.set(app, thrown)),
      ),
    );

    for (const [app, thrown] of errors)
      logger.error({ app }, `Cannot stop the app, will retry: ${asCoveyError(thrown).message}`);
    return { ran: [...new Set(containers.map(({ app }) => app))], failed: [...errors.keys()] };
  };
}
