import { recordOf } from '../../cluster/view.ts';
import { readDockerDisk } from '../../docker/disk.ts';
import type { HostProbe } from '../../engine/actions/host-ready.ts';
import { cleanupSteps, registrationSteps, surveySteps } from '../../engine/actions/table.ts';
import { poll } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { createPortSource, listHostListeners } from '../doctor/sources/ports.ts';
import type { Core, Feature } from '../feature.ts';
import type { OperationsFeature } from '../operations/feature.ts';
import type { ReleasesFeature } from '../releases/feature.ts';
import { isAssignedAddress } from '../routes/bind-addresses.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import type { VolumesFeature } from '../volumes/feature.ts';
import { failoverSetVolumesIn } from '../volumes/sets/members.ts';
import { deployHandler } from './deploy/handler.ts';
import { destroyHandler } from './destroy.ts';
import { migrateHandler } from './migrate.ts';
import { reconcileRegistrations } from './registrations.ts';
import { rollbackHandler } from './rollback.ts';
import { APP_ACCESS_RULES } from './rules.ts';
import { createStandbyMonitor, STANDBY_POLL_INTERVAL_MS } from './standby/monitor.ts';
import { createNodeReadings } from './standby/node-readings.ts';
import { createReleaseNeedsReader, type ReadReleaseNeeds } from './standby/release-needs.ts';

export interface AppsFeature extends Feature {
  handlers: { Cluster: Pick<RpcHandlers['Cluster'], 'Deploy' | 'Destroy' | 'Migrate' | 'Rollback'> };
  readNeeds: ReadReleaseNeeds;
}

/** The operations that change an app: deploy, move, rollback, migrate and destroy. */
export function appsFeature(
  { config, consul, docker, store, proxies, watched, gossip, cluster, engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault, files }: SecretsFeature,
  { isShared }: VolumesFeature,
  { compose }: ReleasesFeature,
): AppsFeature {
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
  return {
    readNeeds,
    rules: APP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Deploy: withProgressLog(deployHandler({ ...engine, vault })),
        Destroy: withProgressLog(destroyHandler(engine)),
        Migrate: withProgressLog(migrateHandler(engine)),
        Rollback: withProgressLog(rollbackHandler({ ...engine, vault })),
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
    ],
    tasks: {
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
