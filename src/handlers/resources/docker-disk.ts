// Finds the app that fills Docker's disk with files outside its replicated volumes.
import { projectOf } from '../../app/identity.ts';
import { formatSize, GIB } from '../../lib/bytes.ts';
import type { AppFinding } from '../../lib/check.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { isHostDiskFull, type StoreSpace } from '../../volumes/free-space.ts';

/** A smaller app is not named, because images or other programs have then filled the disk. */
const MIN_APP_BYTES = { share: 0.1, enough: 2 * GIB };

/** Docker's scan is repeated after this multiple of its duration. */
const PAUSE_FACTOR = 20;

interface DockerDiskDeps {
  /** Returns undefined if Docker has another data directory. */
  readSpace(): Promise<StoreSpace | undefined>;
  /** Returns the bytes of each Compose project. */
  readUsage(signal: AbortSignal): Promise<ReadonlyMap<string, number>>;
  apps(): readonly string[];
}

export function createDockerDiskUse(deps: DockerDiskDeps, now: () => number = () => performance.now()) {
  let findings: AppFinding[] = [];
  let pausedUntil = 0;
  return {
    findings: (): AppFinding[] => findings,
    async measure(signal: AbortSignal): Promise<void> {
      const [space, startedAt] = [await deps.readSpace(), now()];
      if (!space || !isHostDiskFull(space)) {
        findings = [];
        return;
      }
      if (startedAt < pausedUntil) return;
      const usage = await deps.readUsage(signal).finally(() => {
        pausedUntil = now() + PAUSE_FACTOR * (now() - startedAt);
      });
      const sizes = deps.apps().map((app) => ({ app, bytes: usage.get(projectOf(app)) ?? 0 }));
      const [largest] = sizes.toSorted((a, b) => b.bytes - a.bytes);
      const minBytes = Math.min(MIN_APP_BYTES.enough, space.size * MIN_APP_BYTES.share);
      findings = largest && largest.bytes >= minBytes ? [findingOf(largest)] : [];
    },
  };
}

const findingOf = ({ app, bytes }: { app: string; bytes: number }): AppFinding => ({
  app,
  state: 'error',
  reason: 'disk-filled',
  found: `Docker's disk is nearly full, and ${app} has the most files on it, with ${formatSize(bytes)} outside its replicated volumes`,
  hint: `Find them with \`covey exec ${shellQuote(app)} -- du -xh --threshold=100M /\`, and in the app's cache volumes.`,
});
