import { catchUpServices, releaseArchitecture, syncSlaveRelease } from '../../handlers/apps/catch-up.ts';
import { removeLeftovers } from '../../handlers/apps/leftovers.ts';
import type { Feature } from '../../handlers/feature.ts';
import type { ImagesFeature } from '../../handlers/images/feature.ts';
import type { OperationsFeature } from '../../handlers/operations/feature.ts';
import type { ReleasesFeature } from '../../handlers/releases/feature.ts';
import { scanReleaseDirs } from '../../lib/release-dirs.ts';
import type { PeerCore } from '../core.ts';
import { createReconcileLoop, type ReconcileLoop } from './loop.ts';
import { createStandbyReleases } from './standby-releases.ts';

/**
 * How long a starting peer waits for Consul before it uses the stored records. Docker starts no app
 * at boot, and a majority of Consul's servers responds within seconds.
 */
const CONSUL_TIMEOUT_MS = 30_000;

/** Creates the reconciliation loop, and the tasks that run it and the guard of uncommitted apps. */
export function createReconciler(
  { consul, docker, store, gossip, proxies, watched, guards, uncommitted, operations, engine }: PeerCore,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
  { turns }: OperationsFeature,
): Feature & Pick<ReconcileLoop, 'ready' | 'startWithLease'> {
  const { node, kv, logger, deployRoot } = engine;
  let isCurrent = false;
  const releases = createStandbyReleases({
    node,
    deployRoot,
    engine: docker,
    sourceArchitecture: (app, signal) => releaseArchitecture(engine, app, signal),
    standBy: (app, signal) => syncSlaveRelease(engine, app, signal),
    publishMissing: (missing) =>
      gossip.publish('lacking', new Map([...missing].map(([app, error]) => [app, { app, error }]))),
  });
  const loop = createReconcileLoop({
    node,
    deployRoot,
    engine: docker,
    store,
    locks: consul.locks,
    view: watched.view.get,
    releases,
    logger,
    compose,
    regainImage,
    changes: watched.apps,
    cachedContainers: watched.containers.get,
    kv,
    peer: engine.peer,
    lease: guards.lease.keeper,
    turns,
    outgoingMoves: guards.outgoingMoves,
    remembered: proxies.remembered,
    deployments: () => scanReleaseDirs(deployRoot),
    isCurrent: () => isCurrent,
    isUnrecorded: uncommitted.has,
    leave: async (app, signal) => {
      await guards.fences.assertNoLostJournal(app);
      await removeLeftovers(engine, app, signal);
    },
    follow: async (app, signal) => {
      await guards.fences.assertNoLostJournal(app);
      await catchUpServices(engine, app, signal);
    },
  });
  return {
    ready: loop.ready,
    startWithLease: loop.startWithLease,
    tasks: {
      'app reconciliation': async (signal) => {
        const soon = AbortSignal.any([signal, AbortSignal.timeout(CONSUL_TIMEOUT_MS)]);
        const current = proxies.waitForView(signal).then(() => {
          isCurrent = true;
        });
        // A node without stored records has to wait for Consul, however long that takes.
        if ((await proxies.waitForView(soon)) === undefined) await current;
        await loop.run(signal);
      },
      'operation tracking': (signal) => operations.run(signal),
      'uncommitted operations': (signal) => uncommitted.run(loop.start, signal),
    },
  };
}
