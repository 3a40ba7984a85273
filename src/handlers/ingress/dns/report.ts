import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { DnsReply } from '../../../generated/covey/v1/DnsReply.ts';
import { type Problem, statusTexts } from '../../../lib/problem.ts';
import type { IngressNode } from '../serving-nodes.ts';
import type { WithdrawalProgress } from '../withdrawal.ts';
import { recordTypeOf } from './addresses.ts';
import { featureFixFor } from './zone-plan.ts';
import { hasManagedNames, type StoredDnsZone } from './zones.ts';

/** A single failure is retried within a second. */
const FAILURES_UNTIL_PROBLEM = 2;

export function dnsZoneProblems({ zone, settings, state }: StoredDnsZone): Problem[] {
  const failure = (reason: string): Problem =>
    statusProblem('dns-update-failed', {
      subject: zone,
      message: `Cannot update the DNS records of ${zone}: ${reason}`,
      fix: `Check the provider. To replace its settings, run \`covey cluster dns set ${zone} --provider NAME\`.`,
    });
  if (settings === undefined) return [failure('its settings in Consul are unreadable')];
  if (settings.names.length === 0) return [];
  if (state.failures >= FAILURES_UNTIL_PROBLEM) return [failure(state.error)];
  if (state.applied !== settings.version) return [];
  const longTtl = statusProblem('dns-ttl-longer', {
    subject: zone,
    message: `Records of ${zone} have a TTL of ${state.ttl} s instead of ${settings.ttl} s, so clients use a lost node for longer.`,
    fix: `Lower the TTL at the provider, or run \`covey cluster dns set ${zone} --ttl SECONDS\`.`,
  });
  const unknownTtl = statusProblem('dns-ttl-unknown', {
    subject: zone,
    message: `The provider reports no TTL for some records of ${zone}. Clients may use a lost node for as long as the zone's default TTL, which can be a day.`,
    fix: `Set the TTL of these records, or the zone's default TTL, to ${settings.ttl} s at the provider.`,
  });
  return [
    ...state.blocked.map(({ name, reason }) =>
      statusProblem('dns-name-not-owned', {
        subject: name,
        message: `covey does not update ${name}, because ${reason}.`,
        fix:
          featureFixFor(reason) ??
          `Run \`covey cluster dns set ${zone}\` with \`--adopt\` or \`--remove-name\`.`,
      }),
    ),
    ...state.stale.map((type) =>
      statusProblem('dns-records-stale', {
        subject: `${zone} ${type}`,
        message: `No serving node has an address for the ${type} records of ${zone}, so they are left unchanged.`,
        fix: 'Restore a node, set `publicAddresses` on the nodes, or delete these records at the provider.',
      }),
    ),
    ...(state.ttl > settings.ttl ? [longTtl] : []),
    ...(state.isTtlUnknown ? [unknownTtl] : []),
  ];
}

export function describeDns(
  zones: readonly StoredDnsZone[],
  nodes: readonly IngressNode[],
): DnsReply & { warnings: string[] } {
  const { problems, notices } = statusTexts(zones.flatMap(dnsZoneProblems));
  return {
    zones: zones.flatMap(({ settings, state: { writer, published, error } }) => {
      if (settings === undefined) return [];
      const { zone, provider, server, hook, names, ttl, changed, by } = settings;
      return { zone, provider, server, hook, names, ttl, changed, by, writer, published, error };
    }),
    nodes: nodes.map(({ name, addresses, health, reason, isWithdrawn }) => ({
      name,
      addresses: [...addresses],
      health,
      reason,
      drained: isWithdrawn,
    })),
    problems,
    warnings: notices,
  };
}

/** @param isDown the node serves no clients anyway, so there is nothing to wait for */
export function dnsWithdrawal(
  zones: readonly StoredDnsZone[],
  node: string,
  isDown: boolean,
): WithdrawalProgress[] {
  return zones.filter(hasManagedNames).map(({ zone, state }) => {
    if (!state.withdrawn.includes(node)) {
      const message = `${node} is not removed from the DNS records of ${zone} yet${state.error ? `: ${state.error}` : '.'}`;
      return { state: isDown && state.error ? 'impossible' : 'pending', message };
    }
    const waitMs = isDown ? 0 : state.cachedUntil - Date.now();
    const remaining = state.published.find((each) => each.node === node);
    if (remaining) {
      const message = `${node} stays in the ${recordTypeOf(remaining.address)} records of ${zone}, because no other node can replace it.`;
      return {
        state: 'impossible',
        message,
        waitMs: state.published.every((each) => each.node === node) ? 0 : waitMs,
      };
    }
    const [blocked] = state.blocked;
    if (blocked)
      return {
        state: 'impossible',
        message: `${blocked.name} may still lead to ${node}, because ${blocked.reason}.`,
        waitMs,
      };
    const caveat = state.isTtlUnknown
      ? ' The provider reports no TTL, so clients may use the node for longer.'
      : '';
    return { state: 'done', message: `${node} is removed from the DNS records of ${zone}.${caveat}`, waitMs };
  });
}

export function dnsIfLost(
  { zone, state }: StoredDnsZone,
  { node, keepsMajority }: { node: string; keepsMajority: boolean },
): string {
  const typesOf = (isOwn: boolean): string[] =>
    state.published
      .filter((each) => (each.node === node) === isOwn)
      .map(({ address }) => recordTypeOf(address));
  const stays = `${node} would stay in the DNS records of ${zone}, because`;
  if (typesOf(true).length === 0) return `${node} is not in the DNS records of ${zone}.`;
  if (!keepsMajority) return `${stays} Consul would have no majority.`;
  if (state.failures >= FAILURES_UNTIL_PROBLEM) return `${stays} updates are failing.`;
  const [blocked] = state.blocked;
  if (blocked) return `${blocked.name} may still lead to ${node}, because ${blocked.reason}.`;
  const only = typesOf(true).find((type) => !typesOf(false).includes(type));
  if (only) return `${stays} it is the only node with an ${only} record.`;
  const time = state.isTtlUnknown ? 'a time that the provider does not report' : `${state.ttl} s`;
  return `${node} would be removed from the DNS records of ${zone}, which clients cache for ${time}.`;
}
