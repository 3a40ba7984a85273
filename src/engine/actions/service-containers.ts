import type { Container, Engine } from '../../docker/engine.ts';

/**
 * Returns the containers of a project's services, or `only` of some. One-off containers are omitted,
 * because they belong to their users.
 */
export async function serviceContainers(
  engine: Pick<Engine, 'containers'>,
  { project, only }: { project: string; only?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<Container[]> {
  const all = await engine.containers({ project, signal });
  return all.filter(({ oneOff, service }) => !oneOff && (only?.includes(service) ?? true));
}
