import { userSettingsOf } from '../../../app/model.ts';
import { assertServesSite, type ProtectionRule, parseProtectedSite } from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import type { PeerReports } from '../../../cluster/node-support.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { Member } from '../../../consul/members.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import {
  assertProtectionSupported,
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

/**
 * Returns an app's rules with covey's sign-in for each of the sites that has no rule yet.
 * @throws CoveyError `invalid` for a site, or `refused` for too many rules
 */
export function protectionWithSites(
  app: string,
  record: AppRecord | undefined,
  sites: readonly string[],
): ProtectionRule[] {
  let rules = record?.protection ?? [];
  for (const site of sites.map(parseProtectedSite))
    if (!rules.some((rule) => rule.site === site)) rules = withProtectionRule(app, rules, signInRule(site));
  return rules;
}

/** A mistyped site would leave the intended one public. Errors: `not-found`. */
export function assertServesSites(app: string, domains: readonly string[], sites: readonly string[]): void {
  for (const site of sites) assertServesSite(app, domains, parseProtectedSite(site));
}

/** The parts of a deploy that concern the protection of its sites. */
interface ProtectedDeploy {
  operation: Pick<AppOperation, 'app' | 'emit'>;
  spec: { protection?: AppRecord['protection'] };
  release: Pick<Release, 'host'>;
  members: readonly Member[];
  records: AppRecords;
}

/**
 * Returns the deploy's record with the requested rules, and reports what they do not protect.
 * Without requested rules, the record retains those that it has carried over.
 * @throws CoveyError `refused` if a node would ignore new rules
 */
export function withRequestedProtection(
  gossip: PeerReports,
  deploy: ProtectedDeploy,
  record: AppRecord,
): AppRecord {
  const { operation, spec, release } = deploy;
  const { protection: _, ...unprotected } = record;
  const rules = spec.protection ?? record.protection ?? [];
  if (rules.length === 0) return unprotected;
  if (spec.protection) assertProtectionSupported(gossip, deploy);
  const next = { ...record, protection: rules };
  for (const warning of protectionWarnings(next, release.host?.ports))
    operation.emit(warningProgress(operation.app, warning));
  return next;
}
