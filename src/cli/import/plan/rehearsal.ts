import type { SummaryPort } from '../../../app/settings/summary.ts';
import { CoveyError } from '../../../lib/errors.ts';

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
