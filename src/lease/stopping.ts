import { projectOf } from '../app/identity.ts';
import type { Engine } from '../docker/engine.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { LEASE_STOP_TIMEOUT_MS } from './timing.ts';

/**
 * Stops all containers of the apps in parallel. Never throws. Returns the apps that were running, and
 * those that could not be stopped.
 */
export type StopApps = (
  apps: readonly string[],
  options: { graceSeconds: number },
) => Promise<{ ran: string[]; failed: string[] }>;

/** Returns the running containers of the apps. Errors: those of Docker. */
export async function activeContainersOf(
  engine: Pick<Engine, 'activeContainers'>,
  apps: readonly string[],
  signal: AbortSignal,
): Promise<{ app: string; id: string }[]> {
  const byProject = Map.groupBy(await engine.activeContainers({ signal }), ({ project }) => project);
  return apps.flatMap((app) => (byProject.get(projectOf(app)) ?? []).map(({ id }) => ({ app, id })));
}

/** Stops through Docker, so that the containers' restart policies do not start them again. */
export function createAppStopper(
  engine: Pick<Engine, 'activeContainers' | 'stopContainer'>,
  logger: Pick<Logger, 'error'>,
): StopApps {
  return async (apps, { graceSeconds }) => {
    const signal = AbortSignal.timeout(LEASE_STOP_TIMEOUT_MS);
    const errors = new Map<string, unknown>();
    const containers = await activeContainersOf(engine, apps, signal).catch((thrown) => {
      for (const app of apps) errors.set(app, thrown);
      return [];
    });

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
