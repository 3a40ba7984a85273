// A rule replaces the previous one of its site or port, which a user may expect it to extend.
import { isAddressOnly, type ProtectionRule } from '../../../app/protection.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { EVERY_SITE } from '../../../render/protection.ts';

/** Returns a warning for each rule that drops addresses, or that adds or removes the way to sign in. */
export function replacedRuleWarnings(old: AppRecord, next: AppRecord): Problem[] {
  const ofSites = (old.protection ?? []).flatMap((previous) => {
    const rule = next.protection?.find(({ site }) => site === previous.site);
    if (rule === undefined) return [];
    const effects = [...droppedAddresses(previous.from, rule.from), ...changedSignIn(previous, rule)];
    return warningsAbout(rule.site === EVERY_SITE ? 'all sites' : rule.site, effects);
  });
  const ofPorts = (old.port_protection ?? []).flatMap((previous) => {
    const rule = next.port_protection?.find(({ port }) => port === previous.port);
    return rule ? warningsAbout(`port ${rule.port}`, droppedAddresses(previous.from, rule.from)) : [];
  });
  return [...ofSites, ...ofPorts];
}

function droppedAddresses(previous: readonly string[] = [], next: readonly string[] = []): string[] {
  const dropped = previous.filter((address) => !next.includes(address));
  return dropped.length === 0 ? [] : [`It no longer lists ${dropped.join(', ')}.`];
}

function changedSignIn(previous: ProtectionRule, next: ProtectionRule): string[] {
  if (isAddressOnly(previous) === isAddressOnly(next)) return [];
  if (isAddressOnly(previous)) return ['Clients can now sign in from any address.'];
  return [
    previous.password_hash === undefined ? 'Users can no longer sign in.' : 'Its password no longer works.',
  ];
}

function warningsAbout(subject: string, effects: readonly string[]): Problem[] {
  if (effects.length === 0) return [];
  return [
    createWarning('protection-replaced', {
      subject,
      message: `The rule for ${subject} replaces the previous one. ${effects.join(' ')}`,
      fix: 'To keep a part of the previous rule, run the command again with all addresses and options.',
    }),
  ];
}
