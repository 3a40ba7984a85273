import { z } from 'zod';
import type { Tenancy } from '../../docker/compose/tenancy.ts';
import type { Engine } from '../../docker/engine.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { NO_POOL } from './host-ready.ts';
import { onNode } from './kind.ts';

/** What a node knows of tenants, and does for their apps. */
export interface Tenants {
  /** Whose app the records say it is; undefined: the operators', or nobody's yet. */
  ownerOf(project: string): string | undefined;
  /** How the cluster has a tenant's containers run. Errors: `invalid`, `unavailable`. */
  tenancy(tenant: string, signal: AbortSignal): Promise<Tenancy>;
  /**
   * The cgroup in which his builds run, with his limits. Undefined where the peer does not see the
   * node's cgroups. Errors: `failed` where the kernel takes no limits.
   */
  cgroup(tenant: string, signal: AbortSignal): Promise<string | undefined>;
  /** Makes his network, and puts Caddy on it. Errors: `failed` where Docker has no room for it. */
  join(tenant: string, signal: AbortSignal | undefined): Promise<void>;
  /** Errors: `refused` where what he has on this node is more than his limits. */
  assertRoom(tenant: string, signal: AbortSignal): Promise<void>;
}

/**
 * Gets a node ready for a tenant's app, or refuses it, before anything stops. A step of its own: an
 * older peer does not know it, and would run the app among those of operators. There is nothing to
 * undo, since a network that nobody is on goes by itself.
 */
export const admit = onNode({
  schema: z.object({
    kind: z.literal('admit'),
    tenant: z.string(),
    /** It may need more room than before: no rollback, and no takeover. */
    grows: z.boolean(),
  }),
  run: async ({ engine, tenants }: { engine: Engine; tenants: Tenants }, { tenant, grows }, { signal }) => {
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
    if (grows) await tenants.assertRoom(tenant, signal);
    await tenants.join(tenant, signal).catch((thrown) => {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'failed') throw thrown;
      const what = joinSentences([`Docker cannot create the network of tenant ${tenant}: ${message}`]);
      throw new CoveyError('refused', what, { cause: thrown, hint: NO_POOL });
    });
  },
  undo: null,
});
