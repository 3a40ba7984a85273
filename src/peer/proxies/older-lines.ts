import type { AppRecord } from '../../app/record.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { Logger } from '../../lib/logger.ts';
import { yieldToEventLoop } from '../../lib/sleep.ts';
import { unsafeIn } from '../../render/caddyfile/problems.ts';
import { readHaproxy, refusedIn } from '../../render/haproxy/definition.ts';

/**
 * Tells of each app of this node, once for each of its records, what its CADDYFILE and HAPROXY have
 * that a new commit could not have by now: it is served as it was. With a thousand apps that takes
 * a second, so the peer answers others between two of them.
 */
export function olderLines(
  node: string,
  logger: Pick<Logger, 'warn'>,
  signal: AbortSignal,
): (view: View | undefined) => Promise<void> {
  const seen = new WeakSet<AppRecord>();
  return async (view) => {
    const nodes = view?.members.map(({ address }) => address);
    for (const { name: app, record } of recordedIn(view ?? { apps: [] })) {
      if (record.master !== node || seen.has(record)) continue;
      seen.add(record);
      await yieldToEventLoop();
      if (signal.aborted) return;
      for (const fault of [...unsafeIn(record.caddyfile, nodes), ...refusedOf(record)])
        logger.warn(
          { app },
          `The app's proxy configuration is still served, but would be rejected in a new commit: ${fault}`,
        );
    }
  };
}

function refusedOf({ haproxy }: AppRecord): string[] {
  try {
    return refusedIn(readHaproxy(haproxy));
  } catch {
    return []; // it can't be read at all, which its routes tell
  }
}
