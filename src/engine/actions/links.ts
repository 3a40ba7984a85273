import { z } from 'zod';
import { type AppLink, appLinkSchema } from '../../app/links.ts';
import { CoveyError } from '../../lib/errors.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, readWarnings } from '../../lib/warnings.ts';
import type { ActionOptions } from './action.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';

/** The work that links need on a node. */
export interface NodeLinks {
  /**
   * Runs the relays for these links, if the release has networks on this node. If the project has no
   * record yet, its next start runs them. Returns the services that no relay can serve.
   */
  apply(
    release: { dir: string; project: string },
    links: readonly AppLink[],
    signal: AbortSignal,
  ): Promise<{ unserved: string[]; hasNetwork: boolean }>;
  /** Holds the requests of the apps that are linked to this one, and drains them. Never fails. */
  pauseClients(app: string, options: Pick<ActionOptions, 'signal' | 'report'>): Promise<void>;
}

const linksResult = z.object({ warningDetails: warningDetailsSchema });

/** Gives a release's containers on a node its links. Errors: `refused` if none of them could use a link. */
export const linksStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('links'),
    ...releaseLocationFields,
    links: z.array(appLinkSchema),
    /** The links that the undo restores. */
    before: z.array(appLinkSchema),
  }),
  run: async ({ links: node }: { links: NodeLinks }, { folder, project, links, before }, { signal }) => {
    const { unserved, hasNetwork } = await node.apply({ dir: folder, project }, links, signal);
    if (links.length <= before.length || (hasNetwork && unserved.length === 0)) return {};
    const fix =
      'Add a service to a bridge network of the app that has no `ipam` settings, such as `default`.';
    if (!hasNetwork)
      throw new CoveyError('refused', 'No service of the app is on a network that can have a link.', {
        hint: fix,
      });
    const message = `These services cannot use links, because they are on no network that can have one: ${unserved.join(', ')}.`;
    return { warningDetails: [createWarning('link-unusable', { message, fix })] };
  },
  warnings: (result) => readWarnings(linksResult.safeParse(result).data ?? {}),
  undo: ({ links: node }, { folder, project, before }, _result, { signal }) =>
    node.apply({ dir: folder, project }, before, signal),
});

/**
 * Lets the requests of linked apps finish before the app stops, which closes their connections. Their
 * nodes resume them automatically.
 */
export const pauseClientsStep = defineNodeStep({
  schema: z.object({ kind: z.literal('pause-clients'), name: z.string() }),
  light: true,
  run: ({ links }: { links: NodeLinks }, { name }, options) => links.pauseClients(name, options),
  undo: null,
});
