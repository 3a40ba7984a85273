import { servicesOn } from '../../app/definition/balanced.ts';
import { siteHosts } from '../../app/definition/sites.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { TakeCertificates } from '../../engine/actions/routes.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Kind } from './schedule.ts';

export interface CopiesDeps {
  node: string;
  take: TakeCertificates;
  /** Has Caddy load its configuration anew, and with it certificates that have come. */
  reload: () => void;
  logger: Logger;
  times?: typeof TIMES;
}

/**
 * In milliseconds: to the first copy, when the master may still be getting a certificate, from one
 * to the next at most, and to the next after a failure. Each waits twice as long as the one before.
 */
const TIMES = { first: 15_000, every: 60 * 60_000, retry: 5 * 60_000 };

/** What this node may come to serve, or serves already, and where its certificates are. */
interface Copy {
  app: string;
  master: string;
  hosts: string[];
  isServed: boolean;
}

/**
 * A slave has the certificates of its apps, so that none has to be issued at a takeover; so has who
 * serves sites as one of several nodes, since the CA's questions go to the master. They are a few
 * kilobytes, and no operation is in their way.
 */
export function copies({ node, take, reload, logger, times = TIMES }: CopiesDeps): Kind {
  /** By what is copied: another master, or other hosts, is another copy. */
  let next = new Map<string, { due: number; gap: number }>();

  async function once({ app, master, hosts, isServed }: Copy, signal: AbortSignal): Promise<void> {
    const taken = await take(master, hosts, signal);
    const kept = taken.filter(({ outcome }) => outcome === 'kept').map(({ host }) => host);
    if (kept.length === 0) return;
    logger.info({ app, master, hosts: kept }, "Copied the app's certificates from its master");
    // Else it would ask its CA for minutes before it looks.
    if (isServed) reload();
  }

  return {
    failure: "Cannot copy the app's certificates from its master",
    atOnce: 1,
    jobs: (view) => {
      const keyOf = ({ app, master, hosts }: Copy) => JSON.stringify([app, master, hosts]);
      const keyed = copiesOf(node, view).map((copy) => ({ copy, key: keyOf(copy) }));
      const begin = () => ({ due: Date.now() + times.first, gap: times.first });
      // A clock that was set back must not put it off; what counts from now is never due.
      const latest = Date.now() + times.every;
      const bounded = ({ due, gap } = begin()) => ({ due: Math.min(due, latest), gap });
      next = new Map(keyed.map(({ key }) => [key, bounded(next.get(key))]));
      return keyed.map(({ key, copy }) => {
        const { due, gap } = next.get(key) ?? begin();
        return {
          key,
          about: { app: copy.app, master: copy.master },
          givesWay: false,
          due,
          retry: { first: times.first, longest: times.retry },
          run: async (signal) => {
            await once(copy, signal);
            next.set(key, { due: Date.now() + gap, gap: Math.min(gap * 2, times.every) });
            return 'done';
          },
        };
      });
    },
  };
}

export function copiesOf(node: string, view: View): Copy[] {
  return recordedIn(view).flatMap(({ name, record }) => {
    const isServed = servicesOn(node, record).length > 0;
    if (record.master === node || (record.slave !== node && !isServed)) return [];
    const hosts = siteHosts(name, record);
    return hosts.length === 0 ? [] : [{ app: name, master: record.master, hosts, isServed }];
  });
}
