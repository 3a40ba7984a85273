import { isDeepStrictEqual } from 'node:util';
import type { ProjectModel } from '../../app/compose/model.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppLink } from '../../app/links.ts';
import { appNamesByProject } from '../../cluster/app-queries.ts';
import type { ResolvedLink } from '../../cluster/links.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import { servicesWithoutProfile } from '../../docker/compose/pinned.ts';
import { declaredNetworksOf } from '../../docker/compose/plain-networks.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Container } from '../../docker/engine.ts';
import { type LinkRelayDeps, linkRelayName, syncLinkRelays } from '../../docker/links/relays.ts';
import { offlineProjectOf } from '../../docker/offline/model.ts';
import type { NodeLinks } from '../../engine/actions/links.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

/** Runs the relays of the apps on this node. */
export interface NodeRelays extends Pick<NodeLinks, 'apply'> {
  /**
   * Gives a release its links before its containers are created or started. An isolated copy
   * is another project, and so has none.
   */
  prepare(project: string, model: ProjectModel | undefined, signal: AbortSignal | undefined): Promise<void>;
}

/**
 * Returns the networks on which a relay may run. Other containers or machines can join an external or
 * a macvlan network, and with `ipam` the relay could take the fixed address of a service.
 */
const relayNetworksOf = (model: ProjectModel | undefined, project: string) =>
  declaredNetworksOf(model, project).filter(
    ({ plain, name }) => plain || name === offlineProjectOf(model)?.network,
  );

export function createNodeRelays(deps: LinkRelayDeps & { view(): ClusterView | undefined }): NodeRelays {
  const { engine, view } = deps;
  /** The links that an operation has prepared. They apply until the project's record changes, or an undo. */
  const uncommitted = new Map<string, { links: readonly AppLink[]; revision: number | undefined }>();
  const withLock = createKeyedLock();

  const recordOfProject = (project: string) =>
    recordOf(view(), appNamesByProject(view()).get(project)?.[0] ?? '');

  const sync = (
    project: string,
    model: ProjectModel | undefined,
    links: readonly AppLink[],
    signal: AbortSignal,
  ) => {
    const work = async () => {
      const existing = (await engine.projectNetworks(project, { signal })).map(({ name }) => name);
      const declared = relayNetworksOf(model, project).map(({ name }) => name);
      const networks = declared.filter((name) => existing.includes(name));
      await syncLinkRelays(deps, { project, links, networks }, signal);
    };
    return withLock(project, work, signal);
  };

  return {
    async prepare(project, model, signal = new AbortController().signal) {
      const record = recordOfProject(project);
      if (uncommitted.get(project)?.revision !== record?.revision) uncommitted.delete(project);
      const links = (uncommitted.get(project) ?? record)?.links ?? [];
      const networks = links.length > 0 ? relayNetworksOf(model, project) : [];
      if (networks.length === 0) return;
      const plain = networks.flatMap((each) => each.plain ?? []);
      await engine.createPlainNetworks(plain, { hasFixedRange: false, isRequired: true, signal });
      await sync(project, model, links, signal);
    },

    async apply({ dir, project }, links, signal) {
      const record = recordOfProject(project);
      if (isDeepStrictEqual(links, record?.links ?? [])) uncommitted.delete(project);
      else uncommitted.set(project, { links, revision: record?.revision });
      const model = await readPinnedModel(dir);
      await sync(project, model, links, signal);
      const networks = relayNetworksOf(model, project);
      const isServed = (service: string) => networks.some(({ members }) => members.has(service));
      return {
        hasNetwork: networks.length > 0,
        unserved: servicesWithoutProfile(model).filter((service) => !isServed(service)),
      };
    },
  };
}

/** Returns a running container of a link's client if the link has no running relay on this node. */
export function findClientWithoutRelay<Listed extends Pick<Container, 'name' | 'project' | 'state'>>(
  { link, client }: ResolvedLink,
  containers: readonly Listed[],
): Listed | undefined {
  const project = projectOf(client.name);
  const relay = linkRelayName(project, client.record.links ?? [], link.host);
  const running = containers.filter(({ state }) => state === 'running' || state === 'restarting');
  return running.some(({ name }) => name === relay)
    ? undefined
    : running.find((each) => each.project === project);
}
