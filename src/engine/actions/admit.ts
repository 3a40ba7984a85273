import { z } from 'zod';
import { tenantNetworkOf } from '../../access/people.ts';
import type { TenantRunSettings } from '../../docker/compose/tenancy.ts';
import type { Engine } from '../../docker/engine.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { ADDRESS_POOL_HINT } from './host-ready.ts';
import { defineNodeStep } from './kind.ts';

/** A node's information about tenants, and the resources that it provides for their apps. */
export interface NodeTenants {
  /** Returns the tenant in the app's record. Undefined for an operator's app or a new app. */
  ownerOf(project: string): string | undefined;
  /** Returns the settings for a tenant's containers. Errors: `invalid`, `unavailable`. */
  tenancy(tenant: string, signal: AbortSignal): Promise<TenantRunSettings>;
  /**
   * Returns the cgroup that limits the tenant's builds, or undefined if the peer cannot access the
   * node's cgroups. Errors: `failed` if the kernel rejects the limits.
   */
  cgroup(tenant: string, signal: AbortSignal): Promise<string | undefined>;
  /**
   * Creates the network of a tenant or an app, and connects Caddy to it. Errors: `failed` if no subnet
   * is free.
   */
  join(network: string, signal: AbortSignal | undefined): Promise<void>;
  /** Errors: `refused` if the tenant's disk usage on this node exceeds their limits. */
  assertWithinQuota(tenant: string, signal: AbortSignal): Promise<void>;
}

/**
 * Prepares the node for a tenant's app, or rejects the app, before anything stops.
 * It needs no undo, because an unused network is removed automatically.
 */
export const admitStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('admit'),
    tenant: z.string(),
    /** The app may need more disk space than before. False for a rollback or a failover. */
    grows: z.boolean(),
  }),
  run: async (
    { engine, tenants }: { engine: Engine; tenants: NodeTenants },
    { tenant, grows },
    { signal },
  ) => {
    const { runtime } = await tenants.tenancy(tenant, signal);
    if (runtime !== undefined && !(await engine.runtimes({ signal })).includes(runtime)) {
      throw new CoveyError(
        'refused',
        `Docker on this node does not have the runtime ${runtime}, which tenant ${tenant} requires.`,
        {
          hint: 'Install the runtime and add it to `runtimes` in /etc/docker/daemon.json, or choose a node whose `docker info` lists it.',
        },
      );
    }
    if (grows) await tenants.assertWithinQuota(tenant, signal);
    await tenants.join(tenantNetworkOf(tenant), signal).catch((thrown) => {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'failed') throw thrown;
      const description = joinSentences([`Docker cannot create the network of tenant ${tenant}: ${message}`]);
      throw new CoveyError('refused', description, { cause: thrown, hint: ADDRESS_POOL_HINT });
    });
  },
  undo: null,
});
