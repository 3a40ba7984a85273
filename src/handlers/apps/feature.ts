import { readDockerDisk } from '../../docker/disk.ts';
import { cleanupSteps, registrationSteps, surveySteps } from '../../engine/actions/table.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { createPortSource, listHostListeners } from '../doctor/sources/ports.ts';
import type { Core, Feature } from '../feature.ts';
import type { OperationsFeature } from '../operations/feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import type { VolumesFeature } from '../volumes/feature.ts';
import { failoverSetVolumesIn } from '../volumes/sets/members.ts';
import { deployHandler } from './deploy/handler.ts';
import { destroyHandler } from './destroy.ts';
import { migrateHandler } from './migrate.ts';
import { reconcileRegistrations } from './registrations.ts';
import { rollbackHandler } from './rollback.ts';
import { APP_ACCESS_RULES } from './rules.ts';

export interface AppsFeature extends Feature {
  handlers: { Cluster: Pick<RpcHandlers['Cluster'], 'Deploy' | 'Destroy' | 'Migrate' | 'Rollback'> };
}

/** The operations that change an app: deploy, move, rollback, migrate and destroy. */
export function appsFeature(
  { config, consul, docker, store, proxies, watched, cluster, engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault, files }: SecretsFeature,
  { isShared }: VolumesFeature,
): AppsFeature {
  const { node, logger, deployRoot } = cluster;
  const { registration, locks } = consul;
  const internalCertificates = config.certificates === 'internal';
  return {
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
        host: {
          listeners: listHostListeners,
          haproxySockets: (signal) =>
            createPortSource({ config, engine: docker }).socketsOf('haproxy', signal),
          dockerDisk: () => readDockerDisk(docker),
          missingSecrets: files.missing,
        },
      }),
      registrationSteps.bind({ registration, internalCertificates }),
      cleanupSteps.bind({ engine: docker, store, registration, deployRoot, isShared }),
    ],
    tasks: {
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
