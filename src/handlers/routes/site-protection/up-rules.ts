import { isDeepStrictEqual } from 'node:util';
import { parseClientAddresses } from '../../../app/client-addresses.ts';
import { withUpdatedCopies } from '../../../app/entrances/inheritance.ts';
import {
  assertProtectFlagsComplete,
  assertServesSite,
  methodOfRule,
  type PortProtectionRule,
  type ProtectionRule,
  parseProtectedPort,
  parseProtectedSite,
} from '../../../app/protection.ts';
import type { AppRecord } from '../../../app/record.ts';
import { assertProtectablePort, portsLike, withPortRules } from '../../../app/rules/port-rules.ts';
import { withRuleChange } from '../../../app/rules/site-rules.ts';
import { assertAddressListsUsable } from '../../../cluster/address-rules.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { UpRequest__Output as UpRequest } from '../../../generated/covey/v1/UpRequest.ts';

/** The fields of an `Up` request that protect sites and ports. */
type RequestedProtection = Pick<UpRequest, 'app' | 'protect' | 'protectFrom'>;

/**
 * Returns an app's rules with those of an `Up` request. It requires the addresses, or else covey's sign-in,
 * in addition to the other part of a site's rule. A site that already has that part stays as it is.
 * @throws CoveyError `invalid` for a site, a port or an address, `refused` for too many rules, and the
 * errors of `assertAddressListsUsable`
 */
export async function protectionWithRequested(
  kv: Pick<Kv, 'get'>,
  { app, protect, protectFrom }: RequestedProtection,
  record: AppRecord | undefined,
  caller: { isTenant: boolean; signal: AbortSignal },
): Promise<{ protection?: ProtectionRule[]; port_protection?: PortProtectionRule[] }> {
  const from = parseClientAddresses(protectFrom);
  assertProtectFlagsComplete(protect, from);
  if (protect.length === 0) return {};
  await assertAddressListsUsable(kv, from, caller);
  let [rules, portRules] = [record?.protection ?? [], record?.port_protection ?? []];
  for (const entry of protect) {
    const port = parseProtectedPort(entry);
    if (port !== undefined) {
      portRules = withPortRules(app, portRules, record ? portsLike(record, port) : [port], from);
      continue;
    }
    const site = parseProtectedSite(entry);
    const current = rules.find((rule) => rule.site === site);
    const hasPart =
      from.length > 0
        ? isDeepStrictEqual(new Set(current?.from), new Set(from))
        : current && ['password', 'sign-in'].includes(methodOfRule(current));
    if (!hasPart)
      rules = withRuleChange(app, rules, { site, access: from.length > 0 ? 'addresses' : 'sign-in', from });
  }
  return { protection: withUpdatedCopies(record?.protection ?? [], rules), port_protection: portRules };
}

/** A mistyped site or port would leave the intended one public. Errors: `not-found`, `refused`. */
export function assertServesProtected({ app, protect }: RequestedProtection, record: AppRecord): void {
  for (const entry of protect) {
    const port = parseProtectedPort(entry);
    if (port === undefined) assertServesSite(app, record.domains, parseProtectedSite(entry));
    else assertProtectablePort(app, record, port);
  }
}
