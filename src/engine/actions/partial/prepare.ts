import { z } from 'zod';
import { CLUSTER_NETWORK, isManagedNetwork } from '../../../access/people.ts';
import { hasUpstreamName } from '../../../app/upstream-name.ts';
import {
  inheritFixedAddresses,
  linksForProxyNetwork,
  type ReleaseWithModel,
} from '../../../docker/addresses/fixed-addresses.ts';
import { movingAliasOf } from '../../../docker/addresses/former-networks.ts';
import { removeOutdatedNetworks } from '../../../docker/addresses/outdated-networks.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { writeKeptMounts } from '../../../docker/compose/kept-mounts.ts';
import { declaredNetworksOf } from '../../../docker/compose/plain-networks.ts';
import { requirePinnedModel, writePinnedModel } from '../../../docker/compose/release-files.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { scopedName, withContainerLinks } from '../../../docker/scoped-names.ts';
import { createLineReporter } from '../action.ts';
import { defineNodeStep, releaseLocationFields } from '../kind.ts';
import { serviceContainers } from '../service-containers.ts';
import { removeAddedVolumes, type VolumeDeps } from '../volume-undo.ts';
import { removeReleaseContainers } from './replacement.ts';

interface PrepareDeps extends VolumeDeps {
  compose: Compose;
}

/**
 * Makes a release adopt the containers of the `kept` services, and creates its own ones while the
 * previous release still runs, so that `start` only has to start them.
 *
 * Undo: removes the created containers and the new volumes, and reverts `joining`.
 */
export const prepareStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('prepare'),
    ...releaseLocationFields,
    kept: z.array(z.string()),
    /** The kept services that get their first route, and must be connected to the proxies. */
    joining: z.array(z.string()),
    /** Service -> its number of containers, old and new. Absent if nothing is created now. */
    scale: z.record(z.string(), z.int()).optional(),
    /** The routes address the new containers by their IDs. */
    isStartFirst: z.boolean().optional(),
    /** The services whose new containers run next to the old ones. Default: all, with `isStartFirst`. */
    overlapping: z.array(z.string()).optional(),
    newVolumes: z.array(z.string()),
  }),
  run: async ({ compose, engine }: PrepareDeps, action, { signal, report }) => {
    const { folder, project, joining, scale, isStartFirst } = action;
    const list = () => serviceContainers(engine, { project }, signal);
    const kept = (await list()).filter(({ service }) => action.kept.includes(service));
    await writeKeptMounts(folder, kept);
    const release = {
      dir: folder,
      project,
      model: withContainerLinks(await requirePinnedModel(folder), kept),
    };
    await writePinnedModel(folder, project, release.model);
    await removeOutdatedNetworks(engine, release, { isNewRelease: false, signal });
    while (scale) {
      await compose.create(folder, project, { signal, onLine: createLineReporter(report), scale });
      const created = (await list()).filter(({ workingDir }) => workingDir === folder);
      const unusable = created.filter(({ id }) => isStartFirst && !hasUpstreamName(id));
      if (unusable.length === 0) break;
      for (const { id } of unusable) await engine.removeContainer(id, { signal });
    }
    const { overlapping = isStartFirst ? Object.keys(scale ?? {}) : [] } = action;
    await inheritFixedAddresses(engine, release, { overlapping, signal });
    for (const container of kept.filter(({ service }) => joining.includes(service)))
      await connectToProxies(engine, release, container, { signal });
  },
  undo: async (deps, { folder, project, joining, newVolumes }, _result, { signal }) => {
    const { engine } = deps;
    await disconnectFromProxies(engine, { project, services: joining }, signal);
    await removeReleaseContainers(engine, { folder, project, newVolumes }, signal);
    return removeAddedVolumes(deps, newVolumes, await engine.volumes({ signal }), signal);
  },
});

/**
 * Disconnects the kept services that have lost their last route from the proxies, and connects the `moving`
 * ones to their app's proxy network. These leave their former network once they have no connections on it.
 */
export const detachStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('detach'),
    ...releaseLocationFields,
    leaving: z.array(z.string()),
    moving: z.array(z.string()).optional(),
  }),
  run: async ({ engine }: { engine: Engine }, { folder, project, leaving, moving = [] }, { signal }) => {
    await disconnectFromProxies(engine, { project, services: leaving }, signal);
    if (moving.length === 0) return;
    const release = { dir: folder, project, model: await requirePinnedModel(folder) };
    for (const container of await serviceContainers(engine, { project }, signal))
      if (moving.includes(container.service))
        await connectToProxies(engine, release, container, { aliases: [movingAliasOf(project)], signal });
  },
  undo: null, // The step runs after the commit.
});

/** Connects a container to the proxy network of its service, under the names that Compose would give it. */
async function connectToProxies(
  engine: Engine,
  release: ReleaseWithModel,
  container: Container,
  { aliases = [], signal }: { aliases?: readonly string[]; signal: AbortSignal },
): Promise<void> {
  const { id, name, project, service } = container;
  const network =
    declaredNetworksOf(release.model, project).find(
      (each) => isManagedNetwork(each.name) && each.members.has(service),
    )?.name ?? CLUSTER_NETWORK;
  const links = await linksForProxyNetwork(engine, release, container, signal);
  const names = [name, service, scopedName(project, service), ...aliases];
  await engine.connect(network, id, { aliases: names, links, signal });
}

async function disconnectFromProxies(
  engine: Engine,
  { project, services }: { project: string; services: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  if (services.length === 0) return;
  for (const { id, service, oneOff, networks } of await engine.containers({ project, signal })) {
    if (oneOff || !services.includes(service)) continue;
    for (const network of Object.keys(networks))
      if (network === CLUSTER_NETWORK || isManagedNetwork(network))
        await engine.disconnect(network, id, { signal });
  }
}
