import { findApp, recordsOf } from '../../cluster/records.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { NodeOutdatedRequest__Output } from '../../generated/covey/v1/NodeOutdatedRequest.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { statusProblem } from './reasons.ts';

/** What an app of this master runs, and what registries have by now. */
export type OutdatedHere = (request: NodeOutdatedRequest__Output, signal: AbortSignal) => Promise<AppImage[]>;

export function outdatedHere(deps: { outdated: OutdatedHere }): Handlers['Peer']['Outdated'] {
  return async (request, { signal }) => ({ images: await deps.outdated(request, signal) });
}

/** For all registries that somebody waits for, in milliseconds. */
const PATIENCE = 40_000;

export function outdated({ memory, nodes }: Pick<Deps, 'memory' | 'nodes'>): Handlers['Cluster']['Outdated'] {
  return async ({ app }, { signal }) => {
    const records = recordsOf(memory.view().apps);
    const asked = app === '' ? records.readable : [findApp(records, app)];
    const problems: Problem[] = [];
    const told = asked.map(async ({ name, record: { master } }) => {
      try {
        return await nodes.outdated(master, { app: name, now: false, withinMs: PATIENCE }, signal);
      } catch (thrown) {
        signal.throwIfAborted();
        const message = `Cannot check the images of ${name} on ${master}: ${asCoveyError(thrown).message}`;
        problems.push(statusProblem('images-unknown', { app: name, node: master, message }));
        return [];
      }
    });
    const images = (await Promise.all(told)).flat();
    const details = problems.toSorted(({ app: a = '' }, { app: b = '' }) => (a < b ? -1 : 1));
    return { images: images.toSorted(byService), details, problems: details.map(problemText) };
  };
}

const byService = (a: AppImage, b: AppImage): number =>
  `${a.app} ${a.service} ${a.image}` < `${b.app} ${b.service} ${b.image}` ? -1 : 1;
