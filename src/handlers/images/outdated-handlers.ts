import type { NamedRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, recordsOf } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { AppImage, AppImage__Output } from '../../generated/covey/v1/AppImage.ts';
import type { ChangedTemplate } from '../../generated/covey/v1/ChangedTemplate.ts';
import type { NodeOutdatedRequest__Output } from '../../generated/covey/v1/NodeOutdatedRequest.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { PeerClients } from '../../rpc/peer-client.ts';

/** Returns the apps whose template has changed in its catalog. */
export type FindChangedTemplates = (
  apps: readonly NamedRecord[],
  options: { signal: AbortSignal; withinMs: number },
) => Promise<ChangedTemplate[]>;

type ImageQuery = Omit<NodeOutdatedRequest__Output, 'withTags'>;

/**
 * Returns the images that an app runs on this node, its master, and the newest ones in their
 * registries.
 */
export type CheckLocalImages = (
  request: ImageQuery & {
    /** Omits the images with `pull_policy: never`. */
    onlyPulled?: boolean;
  },
  signal: AbortSignal,
) => Promise<AppImage[]>;

/** Time for a node's response, on top of the time that it may spend querying registries. */
const RESPONSE_MARGIN_MS = 5_000;

/** Returns the images that an app runs on its master, and the newest ones in their registries. */
export async function queryAppImages(
  peer: PeerClients,
  master: string,
  request: ImageQuery & { withTags?: boolean },
  signal: AbortSignal,
): Promise<AppImage__Output[]> {
  const deadline = request.withinMs + RESPONSE_MARGIN_MS;
  return (await peer(master).Outdated(request, { signal, deadline })).images;
}

/** The total time for registry queries while a client is waiting. */
const REGISTRY_TIMEOUT_MS = 40_000;

export function outdatedHandler({
  memory,
  peer,
  findChangedTemplates,
}: Pick<ClusterContext, 'memory' | 'peer'> & {
  findChangedTemplates: FindChangedTemplates;
}): RpcHandlers['Cluster']['Outdated'] {
  return async ({ app }, { signal }) => {
    const records = recordsOf(memory.view().apps);
    const apps = app === '' ? records.readable : [findApp(records, app)];
    const problems: Problem[] = [];
    const queries = apps.map(async ({ name, record: { master } }) => {
      try {
        return await queryAppImages(
          peer,
          master,
          { app: name, now: false, withinMs: REGISTRY_TIMEOUT_MS, withTags: true },
          signal,
        );
      } catch (thrown) {
        signal.throwIfAborted();
        const message = `Cannot check the images of ${name} on ${master}: ${asCoveyError(thrown).message}`;
        problems.push(statusProblem('images-unknown', { app: name, node: master, message }));
        return [];
      }
    });
    const [perApp, templates] = await Promise.all([
      Promise.all(queries),
      findChangedTemplates(apps, { signal, withinMs: REGISTRY_TIMEOUT_MS }),
    ]);
    const details = problems.toSorted(({ app: a = '' }, { app: b = '' }) => (a < b ? -1 : 1));
    return {
      images: perApp.flat().toSorted(byService),
      templates,
      details,
      problems: details.map(problemText),
    };
  };
}

const byService = (a: AppImage, b: AppImage): number =>
  `${a.app} ${a.service} ${a.image}` < `${b.app} ${b.service} ${b.image}` ? -1 : 1;
