// The two requirements that the probes after each operation must meet.
import type { Entrance } from '../../../../src/app/entrances/entrance.ts';
import { describeProbe, PATHS, type Probe } from './probes.ts';

/** The probes that have reached more, or less, than the entrances allow. */
export interface ListDifferences {
  excess: string[];
  missing: string[];
}

export function compareWithEntrances(
  probes: readonly Probe[],
  entrances: readonly Entrance[],
  officeAddress: string,
): ListDifferences {
  const differences: ListDifferences = { excess: [], missing: [] };
  for (const probe of probes) {
    const entrance = entranceOf(probe, entrances);
    const isAdmitted =
      entrance?.clients === 'anyone' &&
      // No client has credentials.
      entrance.conditions.every(
        ({ from, requiresBoth }) =>
          probe.client === 'office' && from.includes(officeAddress) && !requiresBoth,
      );
    const expected = isAdmitted ? `${entrance.service}:${entrance.port}` : undefined;
    if (probe.reached === expected) continue;
    const text = `${describeProbe(probe)}: listed is ${expected ?? 'no access'}, but got ${probe.reached ?? `status ${probe.status}`}`;
    differences[probe.reached ? 'excess' : 'missing'].push(text);
  }
  return differences;
}

/** The projects share no network, and plain HTTP is only redirected, so those ways have no entrance. */
function entranceOf({ way, name, path }: Probe, entrances: readonly Entrance[]): Entrance | undefined {
  if (way === 'port')
    return entrances.find((each) => each.kind === 'port' && portsOf(each.name).includes(Number(name)));
  if (way !== 'site') return undefined;
  return entrances
    .filter((each) => ['site', 'path'].includes(each.kind) && `${name}${path}/`.startsWith(`${each.name}/`))
    .toSorted((a, b) => b.name.length - a.name.length)[0];
}

function portsOf(range: string): number[] {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** What a command asks for, as its user would understand it. */
export interface AccessRequest {
  /** The hosts and ports that it asks to serve. They may admit anyone to what was never restricted. */
  serves?: readonly string[];
  /** It asks for the hosts and ports of an earlier release. */
  servesEarlier?: boolean;
  /** It asks to take access away, which must then stay so. */
  restricts?: boolean;
  /** It asks to lift the restriction of these hosts and ports. */
  opens?: readonly string[];
  /** It creates a copy, which is removed after its probes. */
  isCopy?: boolean;
}

/** Each grant is one client's access to one path of a container's port. A raw port grants all paths. */
const grantsOf = ({ client, way, path, reached }: Probe): string[] =>
  reached ? (way === 'site' ? [path] : PATHS).map((each) => `${client} ${reached}${each}`) : [];

/**
 * Returns a function that takes the probes after each operation, and returns those that have gained access
 * without a request. It uses nothing that covey reports, so it works for every version.
 */
export function createGrowthCheck(): (request: AccessRequest, probes: readonly Probe[]) => string[] {
  let granted = new Set<string>();
  let restricted = new Set<string>();
  const served = new Set<string>();
  return ({ serves = [], servesEarlier, restricts, opens, isCopy }, probes) => {
    // The rule may belong to a host or a port that is closed now, so no probe shows which grants it covered.
    if (opens) restricted = new Set();
    // Other numbers of a container's port share its rule.
    const opened = new Set(probes.filter(({ name }) => opens?.includes(name)).flatMap(grantsOf));
    const isRequested = ({ way, name }: Probe, grant: string) =>
      way !== 'container' &&
      (opened.has(grant) ||
        ((serves.includes(name) || (servesEarlier && served.has(name))) && !restricted.has(grant)));
    // Even a public port gives no right to the container's own address, where no rule could apply.
    const isNew = ({ way }: Probe, grant: string) => way === 'container' || !granted.has(grant);
    const grown = probes.filter((probe) =>
      grantsOf(probe).some((grant) => isNew(probe, grant) && !isRequested(probe, grant)),
    );
    if (!isCopy) {
      const current = new Set(probes.filter(({ way }) => way !== 'container').flatMap(grantsOf));
      restricted = (restricts ? restricted.union(granted) : restricted).difference(current);
      granted = current;
      for (const name of serves) served.add(name);
    }
    return grown.map((probe) => `${describeProbe(probe)}: gained ${probe.reached}`);
  };
}
