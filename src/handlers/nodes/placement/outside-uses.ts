import { isManagedNetwork } from '../../../access/people.ts';
import { type OutsideResource, outsideResourcesOf } from '../../../app/definition/host-needs.ts';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import { createAppQuery } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClusterView, RecordedApp } from '../../../cluster/view.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import type { Engine } from '../../../docker/engine.ts';
import { isScoped } from '../../../docker/scoped-names.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { FactPublisher } from '../../../observed/node-facts.ts';

interface OutsideUseDeps extends FactPublisher, Pick<ClusterContext, 'node' | 'logger' | 'deployRoot'> {
  /** The name of covey's volume driver. */
  driver: string;
  view: () => ClusterView | undefined;
  engine: Pick<Engine, 'bridgeNetworks' | 'volumes' | 'volumeDriver'>;
}

/**
 * Returns a function that publishes the networks, volumes and containers of this node that this
 * master's apps use without owning them. They come from the releases and not from the records, so
 * that they are also known for apps that an older version has deployed.
 */
export function createOutsideUsePublisher(deps: OutsideUseDeps): (signal: AbortSignal) => Promise<void> {
  const { node, deployRoot, driver: ownDriver, view, engine, publish, logger } = deps;
  /** By release directory. */
  const cache = new Map<string, OutsideResource[]>();
  const directoryOf = ({ name, record }: RecordedApp) => deployDirectory(deployRoot, name, record);
  const ownReleases = createAppQuery((app) =>
    app.record.master === node ? [{ app, directory: directoryOf(app) }] : [],
  );
  /** The releases of the last call that could read all of them. */
  let complete: ReturnType<typeof ownReleases> | undefined;

  /** An overlay or macvlan network, or a volume on a file server, also connects different nodes. */
  async function isLocal({ kind, name }: OutsideResource, signal: AbortSignal): Promise<boolean> {
    if (kind === 'container') return true;
    if (kind === 'network')
      return !isManagedNetwork(name) && (await engine.bridgeNetworks({ signal })).includes(name);
    if (!(await engine.volumes({ signal })).includes(name)) return false;
    const { driver, options } = await engine.volumeDriver(name, { signal });
    return driver === ownDriver || (driver === 'local' && (options.type ?? 'none') === 'none');
  }

  async function usesOf(app: RecordedApp, signal: AbortSignal): Promise<OutsideResource[]> {
    const pinned = await readPinnedModel(directoryOf(app));
    if (pinned === undefined) return [];
    // Pinning links each service to the app's other services.
    const isOwn = ({ kind, name }: OutsideResource) =>
      kind === 'container' && isScoped(projectOf(app.name), name);
    const local: OutsideResource[] = [];
    for (const resource of outsideResourcesOf(pinned, Object.keys(app.record.ct)))
      if (!isOwn(resource) && (await isLocal(resource, signal))) local.push(resource);
    return local;
  }

  return async (signal) => {
    if (ownReleases(view()) === complete) return;
    for (const { app, directory } of ownReleases(view()).filter((each) => !cache.has(each.directory))) {
      try {
        cache.set(directory, await usesOf(app, signal));
      } catch (thrown) {
        if (signal.aborted) return;
        const { message } = asCoveyError(thrown);
        logger.warn({ app: app.name }, `Cannot read the app's external resources, will retry: ${message}`);
      }
    }
    const releases = ownReleases(view());
    complete = releases.every(({ directory }) => cache.has(directory)) ? releases : undefined;
    const current = new Map(releases.map(({ app, directory }) => [directory, app.name]));
    for (const directory of cache.keys()) if (!current.has(directory)) cache.delete(directory);
    const facts = [...current].map(([directory, app]) => ({ app, resources: cache.get(directory) ?? [] }));
    publish(
      'uses',
      new Map(facts.filter((fact) => fact.resources.length > 0).map((fact) => [fact.app, fact])),
    );
  };
}
