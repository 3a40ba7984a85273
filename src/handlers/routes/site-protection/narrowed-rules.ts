// Finds the rules that no longer admit a client whom they admitted before.
import { type AppProtection, isAddressOnly, type ProtectionRule } from '../../../app/protection.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import { type AddressLists, resolveClientAddresses } from '../../../render/client-addresses.ts';
import { coversHost, EVERY_SITE, rulesForPath, splitProtectedSite } from '../../../render/protection.ts';

/** An app's rules at one time, with the address lists to which they refer. */
export interface RuleState {
  record: AppProtection & { domains: readonly string[] };
  lists: AddressLists | undefined;
}

function parseNetwork(text: string): { base: string; prefix: number; isIPv6: boolean } {
  const [base = '', length] = text.split('/');
  const isIPv6 = base.includes(':');
  return { base, isIPv6, prefix: Number(length ?? (isIPv6 ? 128 : 32)) };
}

const containsAll = (outer: readonly string[], inner: readonly string[]): boolean =>
  inner
    .map(parseNetwork)
    .every((each) =>
      outer
        .map(parseNetwork)
        .some(
          ({ base, prefix, isIPv6 }) =>
            isIPv6 === each.isIPv6 && prefix <= each.prefix && isInNetworks(each.base, [`${base}/${prefix}`]),
        ),
    );

/** Returns the ports whose rule is new or has lost a client, each with the networks that it admits now. */
export function narrowedPortsOf(before: RuleState, now: RuleState): { port: number; networks: string[] }[] {
  return (now.record.port_protection ?? []).flatMap(({ port, from }) => {
    const networks = resolveClientAddresses(from, now.lists);
    const old = before.record.port_protection?.find((rule) => rule.port === port);
    return old && containsAll(networks, resolveClientAddresses(old.from, before.lists))
      ? []
      : { port, networks };
  });
}

/** One way to satisfy a rule. A client needs each part that is present. */
interface Admission {
  networks?: readonly string[];
  credentials?: string;
}

function admissionsOf(rule: ProtectionRule, lists: AddressLists | undefined): Admission[] {
  const networks = resolveClientAddresses(rule.from ?? [], lists);
  const credentials = rule.password_hash ?? 'sign-in';
  const byAddress = networks.length > 0 ? [{ networks }] : [];
  if (isAddressOnly(rule)) return byAddress;
  return rule.requires_both
    ? byAddress.map((each) => ({ ...each, credentials }))
    : [...byAddress, { credentials }];
}

const isAtLeastAsWide = (wide: Admission, narrow: Admission): boolean =>
  (wide.credentials === undefined || wide.credentials === narrow.credentials) &&
  (wide.networks === undefined ||
    (narrow.networks !== undefined && containsAll(wide.networks, narrow.networks)));

/** Whether some request to a host that the app had before has to satisfy a further or a stricter rule. */
export function hasNarrowedSites(before: RuleState, now: RuleState): boolean {
  const [oldRules, newRules] = [before.record.protection ?? [], now.record.protection ?? []];
  const sites = [...oldRules, ...newRules].map(({ site }) => splitProtectedSite(site));
  const served = before.record.domains.map((domain) => domain.replace(/:\d+$/, ''));
  const named = sites.map(({ host }) => host).filter((host) => host !== EVERY_SITE);
  const hosts = new Set([...served, ...named.filter((host) => served.some((own) => coversHost(own, host)))]);
  // The rules of a request change only at these paths. A public path does not cover its longer siblings.
  const paths = new Set(['/', ...sites.flatMap(({ path }) => (path ? [path, `${path}-`] : []))]);
  const implies = (old: ProtectionRule, next: ProtectionRule) =>
    admissionsOf(old, before.lists).every((narrow) =>
      admissionsOf(next, now.lists).some((wide) => isAtLeastAsWide(wide, narrow)),
    );
  return [...hosts].some((host) =>
    [...paths].some((path) =>
      rulesForPath(newRules, host, path).some(
        (next) => !rulesForPath(oldRules, host, path).some((old) => implies(old, next)),
      ),
    ),
  );
}
