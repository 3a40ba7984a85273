import type { NodeConfig } from '../config/load.ts';
import { accessFeature } from '../handlers/access/feature.ts';
import { appsFeature } from '../handlers/apps/feature.ts';
import { lifecycleFeature } from '../handlers/apps/lifecycle/feature.ts';
import { renameFeature } from '../handlers/apps/rename/feature.ts';
import { sourceFeature } from '../handlers/apps/source/feature.ts';
import { backupsFeature } from '../handlers/backups/feature.ts';
import { certificatesFeature } from '../handlers/certificates/feature.ts';
import { configFeature } from '../handlers/config/feature.ts';
import { cronFeature } from '../handlers/containers/cron/feature.ts';
import { containersFeature } from '../handlers/containers/feature.ts';
import { isolatedCopiesFeature } from '../handlers/containers/isolated-copies/feature.ts';
import { oneOffFeature } from '../handlers/containers/one-off/feature.ts';
import { portForwardFeature } from '../handlers/containers/port-forward/feature.ts';
import { disksFeature } from '../handlers/disks/feature.ts';
import { doctorFeature } from '../handlers/doctor/feature.ts';
import { eventsFeature } from '../handlers/events/feature.ts';
import { failoverFeature } from '../handlers/failover/feature.ts';
import { replicasFeature } from '../handlers/failover/replicas/feature.ts';
import { copyFeature } from '../handlers/files/copy/feature.ts';
import { filesFeature } from '../handlers/files/feature.ts';
import { eventBridgeFeature } from '../handlers/follow/event-bridge/feature.ts';
import { followFeature } from '../handlers/follow/feature.ts';
import { previewsFeature } from '../handlers/follow/previews/feature.ts';
import { imagesFeature } from '../handlers/images/feature.ts';
import { dnsFeature } from '../handlers/ingress/dns/feature.ts';
import { ingressFeature } from '../handlers/ingress/feature.ts';
import { floatingIpFeature } from '../handlers/ingress/floating-ip/feature.ts';
import { metricsFeature } from '../handlers/metrics/feature.ts';
import { usageFeature } from '../handlers/metrics/usage/feature.ts';
import { nodesFeature } from '../handlers/nodes/feature.ts';
import { placementFeature } from '../handlers/nodes/placement/feature.ts';
import { operationsFeature } from '../handlers/operations/feature.ts';
import { recordsFeature } from '../handlers/operations/records/feature.ts';
import { plansFeature } from '../handlers/plans/feature.ts';
import { releasesFeature } from '../handlers/releases/feature.ts';
import { pushFeature } from '../handlers/releases/push/feature.ts';
import { releaseWritesFeature } from '../handlers/releases/writes/feature.ts';
import { routesFeature } from '../handlers/routes/feature.ts';
import { maintenanceFeature } from '../handlers/routes/maintenance/feature.ts';
import { siteProtectionFeature } from '../handlers/routes/site-protection/feature.ts';
import { secretsFeature } from '../handlers/secrets/feature.ts';
import { domainsFeature } from '../handlers/sites/domains/feature.ts';
import { sitesFeature } from '../handlers/sites/feature.ts';
import { statusFeature } from '../handlers/status/feature.ts';
import { tenantsFeature } from '../handlers/tenants/feature.ts';
import { upFeature } from '../handlers/up/feature.ts';
import { importFeature } from '../handlers/up/import/feature.ts';
import { volumesFeature } from '../handlers/volumes/feature.ts';
import { webUiFeature } from '../handlers/web-ui/feature.ts';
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
  const ingress = ingressFeature(core);
  const dns = dnsFeature(core, secrets, ingress);
  const floatingIp = floatingIpFeature(core, secrets, ingress);
  const tenants = tenantsFeature(core);
  const certificates = certificatesFeature(core, dns, ingress, floatingIp);
  const push = pushFeature(core);
  const follow = followFeature(core, access, secrets, push);
  const releases = releasesFeature(core, secrets, tenants, volumes, push);
  const disks = await disksFeature(core);
  const images = imagesFeature(core, access, tenants, volumes, releases, disks);
  const apps = appsFeature(core, operations, secrets, volumes, releases);
  const domains = domainsFeature(core, ingress, floatingIp);
  const up = upFeature(core, operations, secrets, push, domains);
  const copies = isolatedCopiesFeature(core, secrets, releases, images);
  const backups = backupsFeature(core, secrets, volumes, copies, images, certificates, config);
  const lifecycle = lifecycleFeature(core, operations, secrets, releases, images);
  const doctor = doctorFeature(core, releases, certificates);
  const reconciler = createReconciler(core, releases, images);
  const failover = failoverFeature(core, secrets, reconciler, copies, volumes);
  const status = statusFeature(core, access, follow, backups, failover);
  const webUi = webUiFeature(core, access, follow);
  const sites = sitesFeature(core);
  const metrics = metricsFeature(core, access, backups, sites, disks);
  const oneOff = oneOffFeature(core, releases, images);

  // Tasks, jobs, checks and shutdown steps run in this order.
  const all = [
    reconciler,
    eventBridgeFeature(core, reconciler),
    operations,
    apps,
    up,
    volumes,
    disks,
    images,
    releases,
    containersFeature(core, secrets, releases, images),
    oneOff,
    portForwardFeature(core, oneOff),
    copies,
    backups,
    lifecycle,
    plansFeature(apps, up, volumes, backups, lifecycle),
    renameFeature(core, operations, secrets, volumes, releases),
    sourceFeature(core, operations, secrets),
    filesFeature(core, backups, releases),
    copyFeature(core, operations, releases, tenants, volumes),
    certificates,
    tenants,
    importFeature(core),
    maintenanceFeature(core),
    cronFeature(core, releases, images),
    routesFeature(core),
    ingress,
    dns,
    floatingIp,
    siteProtectionFeature(core, access, secrets, releases),
    sites,
    domains,
    push,
    follow,
    previewsFeature(core, volumes, push, follow),
    failover,
    replicasFeature(core, apps),
    secrets,
    config,
    recordsFeature(core),
    nodesFeature(core, volumes, tenants, doctor),
    placementFeature(core),
    releaseWritesFeature(core),
    doctor,
    status,
    await eventsFeature(core, status),
    await usageFeature(core, certificates),
    access,
    webUi,
    metrics,
  ];
  return { all, access, follow, webUi, metrics };
}
