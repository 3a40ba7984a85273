import { NO_LIMITS, parseUser, type TenantLimits } from '../../access/people.ts';
import { projectOf } from '../../app/identity.ts';
import { USER_PREFIX } from '../../app/keys.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { limitCgroup } from '../../docker/cgroup.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import type { NodeTenants } from '../../engine/actions/admit.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Watched } from '../../lib/watched.ts';
import { createTenantDisks, type TenantDisks } from './disk-quota.ts';
import type { ManagedNetworks } from './managed-networks.ts';

/** Creates the isolation and the quotas for tenants' apps on this node. */
export function createNodeTenants(deps: {
  kv: Pick<Kv, 'get'>;
  view(): ClusterView | undefined;
  containers: Pick<Watched<readonly Container[]>, 'get'>;
  engine: Pick<Engine, 'imageSizes' | 'writtenBytes'>;
  networks: Pick<ManagedNetworks, 'join'>;
  logger: Logger;
  /** The mount point of the host's cgroups. The peer's container has its own cgroup namespace. */
  cgroups?: string;
}): NodeTenants & { disks: TenantDisks } {
  const { kv, view, containers, engine, networks, logger, cgroups = '/run/cgroup' } = deps;

  const limits = (tenant: string, signal: AbortSignal) => loadTenantLimits(kv, tenant, signal);

  const ownedProjects = () =>
    recordedAppsIn(view() ?? { apps: [] }).flatMap(({ name, record: { owner } }) =>
      owner ? [{ owner, project: projectOf(name) }] : [],
    );

  const disks = createTenantDisks({
    limits,
    engine,
    logger,
    containers: containers.get,
    projects: () =>
      new Map(
        [...Map.groupBy(ownedProjects(), ({ owner }) => owner)].map(([owner, all]) => [
          owner,
          all.map(({ project }) => project),
        ]),
      ),
  });

  return {
    ownerOf: (project) => ownedProjects().find((each) => each.project === project)?.owner,
    tenancy: async (tenant, signal) => ({ name: tenant, runtime: (await limits(tenant, signal)).runtime }),
    cgroup: async (tenant, signal) => {
      const name = `covey/${tenant}`;
      return (await limitCgroup(cgroups, name, await limits(tenant, signal))) ? name : undefined;
    },
    join: networks.join,
    assertWithinQuota: disks.assertWithinQuota,
    disks,
  };
}

/** A removed tenant has no limits and no domains, and their apps keep running. */
export async function loadTenantLimits(
  kv: Pick<Kv, 'get'>,
  tenant: string,
  signal: AbortSignal,
): Promise<TenantLimits> {
  const found = await kv.get(`${USER_PREFIX}${tenant}`, { signal });
  return (found && parseUser(tenant, found.value).limits) ?? NO_LIMITS;
}
