import { CoveyError } from '../../lib/errors.ts';
import type { VolumeDeps } from './volume-undo.ts';

/**
 * Checks that a node has nothing of a compose project with the app's name that someone has started by
 * hand. A deploy would replace its containers, and use or delete its volumes.
 * @param options.volumes for a new app, the names of its volumes. If absent, only containers matter.
 * @throws CoveyError `refused`
 */
export async function assertProjectUnused(
  { engine, store, deployRoot }: VolumeDeps & { deployRoot: string },
  { name, project, volumes }: { name: string; project: string; volumes?: readonly string[] | undefined },
  signal: AbortSignal,
): Promise<void> {
  const containers = (await engine.containers({ project, signal }))
    // A container that is started by hand from a built image inherits the project's label.
    .filter(({ workingDir }) => workingDir !== '' && !workingDir.startsWith(`${deployRoot}/`))
    .map((container) => `container ${container.name}`);
  const existing = volumes ? [...(await engine.volumes({ signal })), ...(await store.list())] : [];
  const taken = new Set([
    ...(volumes ? await engine.volumes({ project, signal }) : []),
    ...existing.filter((volume) => volumes?.includes(volume)),
  ]);
  const found = [...containers, ...[...taken].map((volume) => `volume ${volume}`)];
  if (found.length === 0) return;
  throw new CoveyError(
    'refused',
    `${name} cannot use this node, because the node already has parts of a compose project named ${project}: ${found.join(', ')}.`,
    {
      hint: 'Choose another name with `--name`, or another node. To reuse the name, save the data that you need, and remove those containers and volumes.',
    },
  );
}
