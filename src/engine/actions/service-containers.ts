import type { Container, Engine } from '../../docker/engine.ts';
import { excuseInterruption, waitWhileFrozen } from './interruptions.ts';

/**
 * Returns the containers of a project's services, or `only` of some. One-off containers are omitted,
 * because they belong to their users. In a step, it first waits while the lease has frozen the app, and
 * ignores the health checks that failed for that reason.
 */
export async function serviceContainers(
  engine: Pick<Engine, 'containers'>,
  { project, only }: { project: string; only?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<Container[]> {
  await waitWhileFrozen(signal);
  const all = await engine.containers({ project, signal });
  return all
    .filter(({ oneOff, service }) => !oneOff && (only?.includes(service) ?? true))
    .map(excuseInterruption);
}
