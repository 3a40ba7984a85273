import { REHEARSAL_PREFIX } from '../../app/keys.ts';
import { linksTo } from '../../cluster/links.ts';
import { recordOf } from '../../cluster/view.ts';
import { readDockerDisk } from '../../docker/disk.ts';
import { createMountAccess } from '../../docker/mount-access.ts';
import type { HostProbe } from '../../engine/actions/host-ready.ts';
import {
  cleanupSteps,
  lifecycleSteps,
  registrationSteps,
  renameSteps,
  surveySteps,
} from '../../engine/actions/table.ts';
import { createPushedRepositories } from '../../git/pushed-repositories.ts';
import { poll } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { ContainersFeature } from '../containers/index.ts';
import { createPortSource, listHostListeners } from '../doctor/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ImagesFeature } from '../images/index.ts';
import type { OperationsFeature } from '../operations/index.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import { isAssignedAddress } from '../routes/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { TenantsFeature } from '../tenants/index.ts';
import { failoverSetVolumesIn, type VolumesFeature } from '../volumes/index.ts';
import { deployHandler } from './deploy/handler.ts';
import { destroyHandler } from './destroy.ts';
import { createNodeEventBridge } from './event-bridge/node-bridge.ts';
import { unfinishedImportNotices } from './lifecycle/problems.ts';
import { restartHandler } from './lifecycle/restart.ts';
import { startHandler } from './lifecycle/start.ts';
import { stopHandler } from './lifecycle/stop.ts';
import { migrateHandler } from './migrate.ts';
import { reconcileRegistrations } from './registrations.ts';
import { rehearseReleaseHandler } from './rehearsal/copy-handler.ts';
import { renameHandler } from './rename/rename-handler.ts';
import { createSecretRenaming } from './rename/secrets.ts';
import { rollbackHandler } from './rollback.ts';
import { APP_ACCESS_RULES } from './rules.ts';
import { changeSourceHandler } from './source/change-source.ts';
import { createStandbyMonitor, STANDBY_POLL_INTERVAL_MS } from './standby/monitor.ts';
import { createNodeReadings } from './standby/node-readings.ts';
import { createReleaseNeedsReader, type ReadReleaseNeeds } from './standby/release-needs.ts';

type PlannedCall = 'Deploy' | 'Destroy' | 'Migrate' | 'Rollback' | 'Stop' | 'Start' | 'Restart';

export interface AppsFeature extends Feature {
  handlers: NonNullable<Feature['handlers']> & { Cluster: Pick<RpcHandlers['Cluster'], PlannedCall> };
  readNeeds: ReadReleaseNeeds;
}

/** The operations that change an app, from deploy to destroy, and the Consul events that start them. */
export function appsFeature(
  core: Core,
  { withProgressLog }: OperationsFeature,
  { vault, files }: SecretsFeature,
  { isShared }: VolumesFeature,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
  { runCopy }: ContainersFeature,
  { tenants }: TenantsFeature,
  reconciler: { ready: Promise<void> },
): AppsFeature {
  const { config, consul, docker, store, proxies, watched, gossip, cluster, engine } = core;
  const { node, logger, deployRoot } = cluster;
  const { registration, locks } = consul;
  const internalCertificates = config.certificates === 'internal';
  const host: HostProbe = {
    listeners: listHostListeners,
    haproxySockets: (signal) => createPortSource({ config, engine: docker }).socketsOf('haproxy', signal),
    hasAddress: isAssignedAddress,
    dockerDisk: () => readDockerDisk(docker),
    missingSecrets: files.missing,
  };
  const readNeeds = createReleaseNeedsReader(deployRoot, compose, watched.view.get);
  const standby = createStandbyMonitor({
    node,
    view: watched.view.get,
    members: () => gossip.members() ?? [],
    readNeeds,
    startReading: createNodeReadings({ engine: docker, host, containers: watched.containers.get }),
    publish: gossip.publish,
  });
  const lifecycle = lifecycleSteps.bind({
    engine: docker,
    store,
    compose,
    regainImage,
    secrets: files,
    savedSecrets: new Map(),
    cutover: config.cutover,
    caddyContainer: config.caddyContainer,
    proxiesIdle: proxies.idle,
    caddyRequests: proxies.requests,
  });
  const mountAccess = createMountAccess({ socket: config.docker.socket });
  const bridge = createNodeEventBridge(core, reconciler);
  return {
    readNeeds,
    rules: APP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Deploy: withProgressLog(deployHandler({ ...engine, vault })),
        Destroy: withProgressLog(destroyHandler({ ...engine, vault })),
        Migrate: withProgressLog(migrateHandler(engine)),
        Rollback: withProgressLog(rollbackHandler({ ...engine, vault })),
        ChangeSource: withProgressLog(changeSourceHandler({ ...engine, vault })),
        Rename: withProgressLog(renameHandler({ ...engine, vault })),
        Stop: withProgressLog(stopHandler(engine)),
        Start: withProgressLog(startHandler(engine)),
        Restart: withProgressLog(restartHandler({ ...engine, vault })),
        ...bridge.handlers.Cluster,
      },
      Peer: {
        RehearseRelease: rehearseReleaseHandler({
          ...cluster,
          store,
          vault,
          mountAccess,
          runCopy,
          docker,
          compose,
          tenants,
          holdMs: config.cutover.hold,
        }),
      },
    },
    steps: [
      surveySteps.bind({
        engine: docker,
        store,
        cutover: config.cutover,
        deployRoot,
        driver: config.driver.name,
        balance: proxies.balance,
        setVolumesOf: (app) => failoverSetVolumesIn(watched.view.get(), app),
        linkedServicesOf: (app) => linksTo(watched.view.get(), app).map(({ link }) => link.service),
        host,
        checkStandby: standby.check,
        releaseNeedsOf: async (name, signal) => {
          const view = watched.view.get();
          const record = view && recordOf(view, name);
          return record && readNeeds({ name, record }, signal);
        },
      }),
      registrationSteps.bind({ registration, internalCertificates }),
      cleanupSteps.bind({ engine: docker, store, registration, deployRoot, isShared }),
      renameSteps.bind({
        engine: docker,
        compose,
        store,
        registration,
        deployRoot,
        isShared,
        mountAccess,
        pushed: createPushedRepositories(config.deploy),
        secrets: createSecretRenaming(vault),
      }),
      { ...lifecycle, redactorOf: compose.redactor },
    ],
    problems: ({ apps }) => [unfinishedImportNotices(apps)],
    appKeyPrefix: REHEARSAL_PREFIX,
    close: bridge.close,
    tasks: {
      ...bridge.tasks,
      'failover readiness': async (signal) => {
        await proxies.waitForView(signal);
        const onError = ({ message }: Error) =>
          logger.warn(`Cannot check whether apps could fail over to this node: ${message}`);
        await poll(() => standby.refresh(signal), { intervalMs: STANDBY_POLL_INTERVAL_MS, onError }, signal);
      },
      'Consul checks': async (signal) => {
        await proxies.waitForView(signal);
        await reconcileRegistrations(
          { node, registration, internalCertificates, locks, view: watched.view.get, logger },
          signal,
        );
      },
    },
  };
}
