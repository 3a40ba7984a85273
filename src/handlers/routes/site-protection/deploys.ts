import { parseClientAddresses } from '../../../app/client-addresses.ts';
import { userSettingsOf } from '../../../app/model.ts';
import {
  assertProtectFlagsComplete,
  assertServesSite,
  clientAddressesOf,
  type ProtectionRule,
  parseProtectedPort,
  parseProtectedSite,
} from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import type { PeerReports } from '../../../cluster/node-support.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Member } from '../../../consul/members.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import type { UpRequest__Output as UpRequest } from '../../../generated/covey/v1/UpRequest.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import { assertAddressListsUsable, assertAddressRulesSupported } from './address-rules.ts';
import { assertPortsStayProtected, assertProtectablePort, withPortRule } from './port-rules.ts';
import {
  addressOnlyRule,
  requestedProtectionRule,
  signInRule,
  withProtectionRule,
} from './protection-rules.ts';
import { protectionWarnings } from './warnings.ts';

/**
 * Returns the rules that a deploy gives a preview, or undefined if the preview keeps its rules. They
 * are part of its first record, so a private preview never serves a request openly.
 * @throws CoveyError the errors of `requestedProtectionRule`
 */
export async function previewProtection(
  { app, emit }: Pick<AppOperation, 'app' | 'emit'>,
  requested: Pick<PreviewRequest, 'access' | 'password'>,
  { original, existing }: { original: NamedRecord; existing: NamedRecord | undefined },
): Promise<ProtectionRule[] | undefined> {
  const isPrivateByDefault = userSettingsOf(original.record) || original.record.protection?.length;
  const access = requested.access || (isPrivateByDefault ? 'sign-in' : 'public');
  const rule = await requestedProtectionRule(EVERY_SITE, { ...requested, access });
  const rules = existing && !requested.access ? undefined : rule ? [rule] : [];
  if (!(rules ?? existing?.record.protection)?.length) {
    const warning = createWarning('preview-public', {
      message: `The preview is public: anyone who finds its address can read its copy of the data of ${original.name}.`,
      fix: `Run \`covey domain protect ${app}\`, or create previews with \`--sign-in\` or \`--password\`.`,
    });
    emit(warningProgress(app, warning));
  }
  return rules;
}

/**
 * Returns the rules of an app that is created from a backup of `record`. Under another name the app
 * may have other hosts, so all of its sites are private if one of the original's was.
 */
export function restoredProtection({ protection }: AppRecord, hasOtherName: boolean): ProtectionRule[] {
  const rules = protection ?? [];
  const needsWiderRule = hasOtherName && rules.length > 0 && !rules.some(({ site }) => site === EVERY_SITE);
  return needsWiderRule ? [...rules, signInRule(EVERY_SITE)] : rules;
}

/** The fields of an `Up` request that protect sites and ports. */
type RequestedProtection = Pick<UpRequest, 'app' | 'protect' | 'protectFrom'>;

/**
 * Returns an app's rules with those of an `Up` request. Without addresses, a site that has no rule gets
 * covey's sign-in. With addresses, it admits only them. A site that has a rule retains its credentials.
 * @throws CoveyError `invalid` for a site, a port or an address, `refused` for too many rules, and the
 * errors of `assertAddressListsUsable`
 */
export async function protectionWithRequested(
  kv: Pick<Kv, 'get'>,
  { app, protect, protectFrom }: RequestedProtection,
  record: AppRecord | undefined,
  caller: { isTenant: boolean; signal: AbortSignal },
): Promise<ProtectedDeploy['spec']> {
  const from = parseClientAddresses(protectFrom);
  assertProtectFlagsComplete(protect, from);
  if (protect.length === 0) return {};
  await assertAddressListsUsable(kv, from, caller);
  let [rules, portRules] = [record?.protection ?? [], record?.port_protection ?? []];
  for (const entry of protect) {
    const port = parseProtectedPort(entry);
    if (port !== undefined) {
      portRules = withPortRule(app, portRules, { port, from });
      continue;
    }
    const site = parseProtectedSite(entry);
    const current = rules.find((rule) => rule.site === site);
    if (from.length > 0)
      rules = withProtectionRule(app, rules, current ? { ...current, from } : addressOnlyRule(site, from));
    else if (!current) rules = withProtectionRule(app, rules, signInRule(site));
  }
  return { protection: rules, portProtection: portRules };
}

/** A mistyped site or port would leave the intended one public. Errors: `not-found`, `refused`. */
export function assertServesProtected({ app, protect }: RequestedProtection, record: AppRecord): void {
  for (const entry of protect) {
    const port = parseProtectedPort(entry);
    if (port === undefined) assertServesSite(app, record.domains, parseProtectedSite(entry));
    else assertProtectablePort(app, record, port);
  }
}

/** The parts of a deploy that concern the protection of its sites and ports. */
interface ProtectedDeploy {
  operation: Pick<AppOperation, 'app' | 'emit'>;
  spec: {
    protection?: AppRecord['protection'];
    portProtection?: AppRecord['port_protection'];
    data?: { from: string };
  };
  old?: AppRecord | undefined;
  release: Pick<Release, 'host' | 'summary'>;
  members: readonly Member[];
  records: AppRecords;
}

/**
 * Returns the deploy's record with the requested rules, and reports what they do not protect.
 * Without requested rules, the record retains those that it has carried over.
 * @throws CoveyError `refused` if a node would ignore new rules, or the release would evade one
 */
export function withRequestedProtection(
  gossip: PeerReports,
  deploy: ProtectedDeploy,
  record: AppRecord,
): AppRecord {
  const { operation, spec, old, release } = deploy;
  const { protection: _, port_protection: __, ...unprotected } = record;
  const rules = spec.protection ?? record.protection ?? [];
  const portRules = spec.portProtection ?? record.port_protection ?? [];
  const next = {
    ...unprotected,
    ...(rules.length > 0 && { protection: rules }),
    ...(portRules.length > 0 && { port_protection: portRules }),
  };
  if (clientAddressesOf({ protection: spec.protection, port_protection: spec.portProtection }).length > 0)
    assertAddressRulesSupported(gossip, deploy);
  const published = release.host?.ports ?? [];
  // Only the summary has the ports of a service on the host network.
  const onMaster = (release.summary?.ports ?? []).flatMap(({ service, published: text, protocol, reach }) => {
    const [from = 0, to = from] = text.split('-').map(Number);
    return reach === 'master' ? [{ service, from, to, protocol, address: '' }] : [];
  });
  // A failover has no other release to choose.
  if (old && spec.data?.from !== 'replicas')
    assertPortsStayProtected(operation.app, { old, next, published: [...published, ...onMaster] });
  for (const warning of protectionWarnings(next, published))
    operation.emit(warningProgress(operation.app, warning));
  return next;
}
