import type { NodeConfig } from '../config/load.ts';
import { accessFeature } from '../handlers/access/feature.ts';
import { appsFeature } from '../handlers/apps/feature.ts';
import { backupsFeature } from '../handlers/backups/feature.ts';
import { catalogFeature } from '../handlers/catalog/feature.ts';
import { certificatesFeature } from '../handlers/certificates/feature.ts';
import { configFeature } from '../handlers/config/feature.ts';
import { containersFeature } from '../handlers/containers/feature.ts';
import { disksFeature } from '../handlers/disks/feature.ts';
import { doctorFeature } from '../handlers/doctor/feature.ts';
import { eventsFeature } from '../handlers/events/feature.ts';
import { exportFeature } from '../handlers/export/feature.ts';
import { failoverFeature } from '../handlers/failover/feature.ts';
import { filesFeature } from '../handlers/files/feature.ts';
import { followFeature } from '../handlers/follow/feature.ts';
import { imagesFeature } from '../handlers/images/feature.ts';
import { ingressFeature } from '../handlers/ingress/feature.ts';
import { linksFeature } from '../handlers/links/feature.ts';
import { logsFeature } from '../handlers/logs/feature.ts';
import { metricsFeature } from '../handlers/metrics/feature.ts';
import { nodesFeature } from '../handlers/nodes/feature.ts';
import { operationsFeature } from '../handlers/operations/feature.ts';
import { plansFeature } from '../handlers/plans/feature.ts';
import { releasesFeature } from '../handlers/releases/feature.ts';
import { resourcesFeature } from '../handlers/resources/feature.ts';
import { routesFeature } from '../handlers/routes/feature.ts';
import { secretsFeature } from '../handlers/secrets/feature.ts';
import { sitesFeature } from '../handlers/sites/feature.ts';
import { statusFeature } from '../handlers/status/feature.ts';
import { tenantsFeature } from '../handlers/tenants/feature.ts';
import { trafficFeature } from '../handlers/traffic/feature.ts';
import { upFeature } from '../handlers/up/feature.ts';
import { volumesFeature } from '../handlers/volumes/feature.ts';
import type { Logger } from '../lib/logger.ts';
import { type PeerCore, startCore } from './core.ts';
import { createReconciler } from './reconcile/reconciler.ts';
import { type PeerFeatures, type RunningPeer, runPeer } from './run.ts';

/** Starts a node: the core with its routes, then the features, and then the servers and tasks. */
export async function startPeer(config: NodeConfig, logger: Logger): Promise<RunningPeer> {
  const core = await startCore(config, logger);
  return await runPeer(core, await createFeatures(core));
}

/** Creates each feature from the core and from the features that it uses. */
export async function createFeatures(core: PeerCore): Promise<PeerFeatures> {
  // Docker may be waiting for the volume driver, so it starts before `access` waits for Consul.
  const volumes = await volumesFeature(core);
  const access = await accessFeature(core);
  const operations = operationsFeature(core);
  const secrets = secretsFeature(core);
  const config = configFeature(core, secrets, core.nodeSettings);
  const ingress = ingressFeature(core, secrets);
  const tenants = tenantsFeature(core, ingress);
  const certificates = certificatesFeature(core, ingress);
  const links = linksFeature(core);
  const releases = releasesFeature(core, secrets, tenants, volumes, links);
  const follow = followFeature(core, access, secrets, releases, volumes);
  const disks = await disksFeature(core);
  const catalog = catalogFeature(core);
  const images = imagesFeature(core, access, tenants, volumes, releases, disks, catalog.findChangedTemplates);
  const reconciler = createReconciler(core, releases, images, operations);
  const containers = containersFeature(core, secrets, releases, images, volumes);
  const apps = appsFeature(
    core,
    operations,
    secrets,
    volumes,
    releases,
    images,
    containers,
    tenants,
    reconciler,
  );
  const sites = sitesFeature(core, ingress);
  const up = upFeature(core, operations, secrets, releases, sites);
  const backups = backupsFeature(core, secrets, volumes, containers, images, certificates, config);
  const doctor = doctorFeature(core, releases, certificates);
  const resources = resourcesFeature(core);
  const failover = failoverFeature(core, secrets, reconciler, containers, apps, volumes, resources);
  const status = statusFeature(core, access, follow, backups, failover);
  const metrics = await metricsFeature(core, access, backups, sites, disks, certificates, resources);

  // Tasks, jobs, checks, step hooks and shutdown steps run in this order.
  const all = [
    reconciler,
    operations,
    apps,
    up,
    volumes,
    disks,
    images,
    catalog,
    backups,
    plansFeature(apps, up, volumes, backups),
    exportFeature(core, secrets, releases, volumes),
    filesFeature(core, operations, releases, tenants, volumes, backups),
    certificates,
    tenants,
    containers,
    routesFeature(core, access, secrets, releases),
    trafficFeature(core),
    await logsFeature(core),
    links,
    ingress,
    sites,
    releases,
    follow,
    failover,
    secrets,
    config,
    resources,
    nodesFeature(core, volumes, tenants, doctor, resources),
    doctor,
    status,
    await eventsFeature(core, status, access),
    access,
    metrics,
  ];
  return { all, access, follow, metrics };
}
