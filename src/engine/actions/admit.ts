import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { NO_POOL } from './host-ready.ts';
import { onNode } from './kind.ts';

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
  run: async ({ engine, tenants }, { tenant, grows }, { signal }) => {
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
