import type { PublishedPort } from '../../../app/definition/host-needs.ts';
import type { PortProtectionRule } from '../../../app/protection.ts';
import type { AppRecord } from '../../../app/record.ts';
import { CoveyError, unlessInvalid } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { readHaproxy } from '../../../render/haproxy/definition.ts';
import {
  boundPortRanges,
  hasDirectNodeConnections,
  type PortScope,
  portScopeOf,
} from '../../../render/haproxy/port-access.ts';
import type { HaproxyBackend, HaproxyDefinition } from '../../../render/haproxy/sections.ts';
import { haproxyDefaults } from '../../../render/haproxy/settings.ts';

const MAX_PORT_RULES = 100;

/** An invalid definition is in quarantine, which status reports. */
const definitionOf = ({ haproxy }: AppRecord): HaproxyDefinition =>
  unlessInvalid(() => readHaproxy(haproxy)) ?? {};

const serviceOf = ({ ct }: AppRecord, backend: HaproxyBackend): string | undefined =>
  Object.keys(ct).find((service) => ct[service] === backend.ct);

/** Returns undefined unless all clients of the port pass through HAProxy. */
function enforcedScopeOf(record: AppRecord, port: number): PortScope | undefined {
  const scope = portScopeOf(definitionOf(record), port);
  // A service that runs on several nodes opens its `peer_port` itself.
  const isSpread = scope?.backends.some(({ backend }) =>
    record.balanced?.ports?.includes(serviceOf(record, backend) ?? ''),
  );
  return isSpread ? undefined : scope;
}

export const isLoopbackPort = ({ address }: PublishedPort): boolean => /^(?:127\.|::1$)/.test(address);

/** Returns the rules with `rule`, which replaces one for the same port. Errors: `refused`. */
export function withPortRule(
  app: string,
  rules: readonly PortProtectionRule[],
  rule: PortProtectionRule,
): PortProtectionRule[] {
  const others = rules.filter(({ port }) => port !== rule.port);
  if (others.length < MAX_PORT_RULES) return [...others, rule].sort((a, b) => a.port - b.port);
  throw new CoveyError(
    'refused',
    `${app} already has ${MAX_PORT_RULES} protected ports, which is the limit.`,
    {
      hint: 'Use an `acl` on `src` in HAPROXY instead.',
    },
  );
}

/** @throws CoveyError `refused` if the port's clients do not pass through HAProxy */
export function assertProtectablePort(app: string, record: AppRecord, port: number): void {
  if (enforcedScopeOf(record, port)) return;
  throw new CoveyError(
    'refused',
    `Cannot protect port ${port} of ${app}: the port is not open, or its clients do not pass through HAProxy.`,
    {
      hint: 'covey protects the TCP ports that `covey up` opens on every node, and the frontends in HAPROXY. Use a firewall for the ports that Docker or the host network opens, also those of multi-node services.',
    },
  );
}

/** Returns the names of the HAPROXY entries with a port that no rule covers, or without an own frontend. */
export function unprotectedEntriesOf(record: AppRecord): string[] {
  const definition = definitionOf(record);
  const covered = new Set(
    (record.port_protection ?? []).flatMap(({ port }) => enforcedScopeOf(record, port)?.ports ?? []),
  );
  const isCovered = ([first, last]: readonly [number, number]) =>
    [...covered].filter((port) => first <= port && port <= last).length === last - first + 1;
  return Object.keys(record.haproxy).filter((key) => {
    const entry = definition[key];
    return !entry?.frontend || !boundPortRanges(entry).every(isCovered);
  });
}

/**
 * Rejects a release that opens a protected port in a way that its rule does not cover.
 * @param published the ports that the new release opens without HAProxy
 * @throws CoveyError `refused`
 */
export function assertPortsStayProtected(
  app: string,
  { old, next, published }: { old: AppRecord; next: AppRecord; published: readonly PublishedPort[] },
): void {
  const targetsOf = (record: AppRecord, backends: readonly HaproxyBackend[]) =>
    backends.map((backend) => `${serviceOf(record, backend)}:${backend.port}`);
  const openTargetsOf = (record: AppRecord) =>
    unprotectedEntriesOf(record).flatMap((key) =>
      targetsOf(record, definitionOf(record)[key]?.backends ?? []),
    );
  for (const { port } of next.port_protection ?? []) {
    const before = enforcedScopeOf(old, port);
    if (before === undefined || enforcedScopeOf(next, port)) continue;
    const isPublished = published.some(
      (each) => each.protocol === 'tcp' && each.from <= port && port <= each.to && !isLoopbackPort(each),
    );
    const backends = before.backends.map(({ backend }) => backend);
    const isReopened = targetsOf(old, backends).some(
      (target) => openTargetsOf(next).includes(target) && !openTargetsOf(old).includes(target),
    );
    if (!isPublished && !isReopened) continue;
    const cause = isPublished
      ? 'its clients would no longer pass through HAProxy'
      : 'the service has another port number';
    const protecting = isPublished
      ? 'Let HAProxy forward the port, as before.'
      : 'Add `--protect PORT --protect-from ADDRESS` to `covey up` for the new port.';
    throw new CoveyError(
      'refused',
      `The release would open the protected port ${port} of ${app} to everyone, because ${cause}.`,
      {
        hint: `${protecting} To give up the protection, run \`covey domain unprotect ${app} ${port}\` first.`,
      },
    );
  }
}

/** Returns warnings about the rules that cover more or fewer clients than their port suggests. */
export function portRuleWarnings(record: AppRecord): Problem[] {
  return (record.port_protection ?? []).flatMap(({ port }) => {
    const subject = String(port);
    const scope = enforcedScopeOf(record, port);
    if (scope === undefined)
      return createWarning('protection-scope', {
        subject,
        message: `The protection of port ${port} has no effect, because HAProxy does not open that port for this release.`,
        fix: `If the port stays closed, run \`covey domain unprotect APP ${port}\`.`,
      });
    const peerPorts = scope.ports.slice(1).join(', ');
    const wider = createWarning('protection-scope', {
      subject,
      message: `The protection of port ${port} also applies to ${peerPorts}, the \`peer_port\` of its frontend.`,
      fix: 'If other clients need that port, give it its own frontend in HAPROXY.',
    });
    const nodes = createWarning('protection-bypassed', {
      subject,
      message: `Port ${port} also admits the other nodes and their containers, because its backend has health checks or is not encrypted between the nodes.`,
      fix: 'To admit only the listed clients, remove `check` or the option that prevents the encryption from HAPROXY.',
    });
    const app = { master: record.master, ip: record.ip };
    return [
      ...(peerPorts ? [wider] : []),
      ...(hasDirectNodeConnections(app, scope, haproxyDefaults) ? [nodes] : []),
    ];
  });
}
