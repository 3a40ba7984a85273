import { isDeepStrictEqual } from 'node:util';
import { accessOf } from '../../app/entrances/access.ts';
import type { AccessChange } from '../../app/entrances/change.ts';
import { withUpdatedCopies } from '../../app/entrances/inheritance.ts';
import { accessChangeOf } from '../../app/entrances/record-change.ts';
import { methodOfRule } from '../../app/protection.ts';
import type { AppRecord } from '../../app/record.ts';
import { withoutIdleExceptions } from '../../app/rules/site-rules.ts';
import type { RecordUpdate } from './change.ts';

/**
 * Returns the update for a command that has changed an app's rules. The command opens the sites and ports
 * whose rules it replaces or removes, and those for which it makes an exception. A further rule opens nothing.
 * @param consented if given, only these entrances are opened. A new password for an old one needs no consent.
 */
export function ruleChangeOf(
  old: AppRecord,
  changed: AppRecord,
  consented?: readonly string[],
): RecordUpdate & { access: AccessChange } {
  const before = accessOf({ ...old, protection: withoutIdleExceptions(old.protection ?? []) });
  const rules = withUpdatedCopies(before.rules, changed.protection ?? []);
  const record = { ...changed, ...(changed.protection && { protection: rules }) };
  const missingIn = <Rule extends object>(all: readonly Rule[], some: readonly Rule[]) =>
    some.filter((rule) => !all.some((each) => isDeepStrictEqual(termsOf(each), termsOf(rule))));
  const opens = consented ?? [
    ...missingIn(rules, before.rules).map(({ site }) => site),
    ...missingIn(before.rules, rules).flatMap(({ site, adds }) => (adds ? [] : site)),
    ...missingIn(record.port_protection ?? [], before.portRules).map(({ port }) => String(port)),
  ];
  // A rule for a port also covers the port through which other nodes forward its clients.
  const peerPorts = before.routes.ports.flatMap(({ published, peer_port: port }) =>
    port !== undefined && opens.includes(String(published)) ? String(port) : [],
  );
  const passwordOf = (site: string) =>
    rules.find((each) => each.site === site && methodOfRule(each) === 'password');
  const rotated = before.rules.map((rule) =>
    methodOfRule(rule) === 'password'
      ? { ...rule, password_hash: (passwordOf(rule.site) ?? rule).password_hash }
      : rule,
  );
  const earlier = { ...old, protection: rotated };
  return { record, access: accessChangeOf({ old: earlier, next: record, opens: [...opens, ...peerPorts] }) };
}

const termsOf = (rule: object): object => ({ ...rule, inherited_from: undefined });
