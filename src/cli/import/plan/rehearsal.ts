import { parseServiceMount, serviceMountName } from '../../../app/settings/data/mount-paths.ts';
import type { SummaryPath, SummaryPort } from '../../../app/settings/summary.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { HostContainer } from '../discover/containers.ts';

const SUFFIX = '-rehearsal';
const MAX_NAME_CHARS = 40;

export const rehearsalNameOf = (name: string): string =>
  `${name.slice(0, MAX_NAME_CHARS - SUFFIX.length).replace(/-+$/, '')}${SUFFIX}`;

/**
 * Returns the ports that a rehearsal closes, because the real app will need them.
 * @param kept the values of `--publish`
 */
export function portsClosedInRehearsal(ports: readonly SummaryPort[], kept: readonly number[]): number[] {
  const published = ports
    .filter(({ reach }) => reach !== 'closed' && reach !== 'site')
    // The first port of a range closes the whole range.
    .flatMap((port) => Number.parseInt(port.published, 10) || []);
  return [...new Set(published)].filter((port) => !kept.includes(port));
}

/**
 * Returns the volumes that a rehearsal replaces with empty ones. The original keeps writing to their
 * storage, such as an NFS export, and covey cannot copy it.
 * @param options.located the volumes whose definition names their storage
 * @param options.shared the values of `--share`
 */
export function volumesEmptiedInRehearsal(
  paths: readonly SummaryPath[],
  options: { containers: readonly HostContainer[]; located: readonly string[]; shared: readonly string[] },
): string[] {
  const { containers, located, shared } = options;
  const mounts = containers.flatMap(({ service, mounts: all }) =>
    all.map((mount) => ({ ...mount, label: serviceMountName(service, mount.target) })),
  );
  return paths
    .filter(({ path, protection }) => protection === 'external' && !shared.includes(path))
    .filter(({ path, mounts: labels }) => {
      const current = mounts.filter(({ label }) => labels.includes(label));
      // A service without a container may start in the copy.
      if (current.length === 0) return located.includes(path);
      return current.some(
        (mount) => mount.isAttachedOnDemand && (mount.isWritable || located.includes(path)),
      );
    })
    .map(({ path }) => path);
}

/**
 * Verifies that a rehearsal writes to no host path and no external volume without consent. On a node,
 * either may be the original's own storage.
 * @param shared the values of `--share`
 * @throws CoveyError `refused`
 */
export function assertOnlyChosenStorage(paths: readonly SummaryPath[], shared: readonly string[]): void {
  const written = paths
    .filter(({ protection, unprotected, volume }) => unprotected && !volume && protection !== 'release')
    .map(({ path }) => path)
    .filter((path) => parseServiceMount(path) === undefined && !shared.includes(path));
  if (written.length === 0) return;
  const flags = (flag: string) => written.map((path) => `${flag} ${shellQuote(path)}`).join(' ');
  throw new CoveyError(
    'refused',
    `The rehearsal would write to ${written.join(', ')}, which may be the storage of the original.`,
    {
      hint: `To store that data in volumes of the rehearsal, pass \`${flags('--data')}\`, and no \`--host-path\` for it. To write there anyway, pass \`${flags('--share')}\`.`,
    },
  );
}

/**
 * Verifies that a rehearsal serves only the hosts that were chosen for it.
 * @throws CoveyError `refused`
 */
export function assertOnlyChosenHosts(served: readonly string[], chosen: readonly string[]): void {
  const others = served.filter((host) => !chosen.includes(host));
  if (others.length === 0) return;
  throw new CoveyError(
    'refused',
    `The rehearsal would serve ${others.join(', ')}, which the compose file declares.`,
    {
      hint: 'Remove the domain from `x-covey` or `CADDYFILE`, and pass it to the real import with `--domain`. If a variable sets it, use `--env`.',
    },
  );
}
