import { overlapsOf, type ProtectionRule } from '../app/protection.ts';
import { EVERY_SITE } from '../render/protection.ts';
import { assertNodesHaveVersion, type ReportedPeer } from './node-support.ts';

type Rules = readonly ProtectionRule[] | null | undefined;

/** Returns a text for each part of the rules that a peer of 0.5.0 would not enforce as it is meant. */
const newFeaturesOf = (rules: Rules): string[] =>
  (rules ?? []).flatMap((rule) => [
    ...(rule.public ? [`${rule.site} is public`] : []),
    ...(rule.requires_both ? [`${rule.site} requires both`] : []),
    ...(rule.site.startsWith(`${EVERY_SITE}/`) ? [`${rule.site} is on all hosts`] : []),
    ...overlapsOf(rule, rules ?? []).map((wider) => `${rule.site} adds to ${wider.site}`),
  ]);

/**
 * Checks that every node would enforce an app's next rules. A peer of 0.5.0 applies only the most specific
 * rule, admits a client by either part of it, and ignores a path on all hosts.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertRulesSupported(nodes: readonly ReportedPeer[], old: Rules, next: Rules): void {
  const existing = newFeaturesOf(old);
  if (newFeaturesOf(next).some((feature) => !existing.includes(feature)))
    assertNodesHaveVersion('0.6.0', nodes, 'Combined rules, paths on all hosts and public paths need');
}
