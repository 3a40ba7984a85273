// A copy of an app is at least as closed as the app. Its hosts inherit the app's rules in the deploy, and
// these functions add the rule that makes the rest of the copy private.
import { accessOf } from '../../../app/entrances/access.ts';
import { withBoundRules } from '../../../app/entrances/binding.ts';
import { userSettingsOf } from '../../../app/model.ts';
import { isAddressOnly, NO_PASSWORD, type ProtectionRule } from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { EVERY_SITE, splitProtectedSite } from '../../../render/protection.ts';
import { requestedProtectionRule, signInRule } from './protection-rules.ts';

/**
 * Returns the preview's own rules, and the record whose rules it inherits. Both are absent if an existing
 * preview keeps its rules. They are part of its first record, so it never serves a request openly.
 * @throws CoveyError the errors of `requestedProtectionRule`
 */
export async function previewProtection(
  { app, emit }: Pick<AppOperation, 'app' | 'emit'>,
  requested: Pick<PreviewRequest, 'access' | 'password'>,
  {
    original,
    existing,
    isRehearsal,
  }: { original: NamedRecord; existing: NamedRecord | undefined; isRehearsal?: boolean },
): Promise<{ protection?: ProtectionRule[]; original?: { record: AppRecord; isCopy: true } }> {
  const { record } = original;
  const isPrivateByDefault = isRehearsal || userSettingsOf(record) || record.protection?.length;
  const access = requested.access || (isPrivateByDefault ? 'sign-in' : 'public');
  const rule = await requestedProtectionRule(EVERY_SITE, { ...requested, access });
  const isUnchanged = existing && !requested.access;
  if (isUnchanged ? !existing.record.protection?.length : !rule) {
    const warning = createWarning('preview-public', {
      message: `The preview is public: anyone who finds its address can read its copy of the data of ${original.name}.`,
      fix: `Run \`covey domain protect ${app}\`, or create previews with \`--sign-in\` or \`--password\`.`,
    });
    emit(warningProgress(app, warning));
  }
  if (isUnchanged) return {};
  const inherited = requested.access ? withoutReplacedRules(record, requested.access) : record;
  const hasCredentials = inherited.protection?.some(
    (each) => each.site === EVERY_SITE && !each.public && !isAddressOnly(each),
  );
  return { protection: rule && !hasCredentials ? [rule] : [], original: { record: inherited, isCopy: true } };
}

/**
 * Returns the record without the credentials of its whole sites, which the request replaces. Their
 * allowlists remain, unless the preview is to be public. So do the rules for paths.
 */
function withoutReplacedRules(record: AppRecord, access: string): AppRecord {
  const roots = accessOf(record).routes.sites.map(({ path }) => path.toLowerCase());
  const protection = (record.protection ?? []).flatMap((rule) => {
    if (!['', ...roots].includes(splitProtectedSite(rule.site).path)) return rule;
    if (access === 'public' || !(isAddressOnly(rule) || rule.requires_both)) return [];
    return { ...rule, password_hash: NO_PASSWORD, requires_both: false };
  });
  return { ...record, protection };
}

/**
 * Returns the rules of an app that is created from the record in a backup, and the record that it may not
 * be more open than. Under another name, all of its sites are private if one of the original's is.
 * @param current the original's record if it still exists. Its rules may be newer than the backup.
 */
export function restoredAccess(saved: AppRecord, current: AppRecord | undefined, hasOtherName: boolean) {
  const sources = [saved, ...(current ? [current] : [])].map((record) => withBoundRules(accessOf(record)));
  const rules = [...new Map(sources.flatMap((each) => each.rules).map((rule) => [rule.site, rule])).values()];
  const portRules = new Map(sources.flatMap((each) => each.portRules).map((rule) => [rule.port, rule]));
  // A copy receives no webhooks.
  const own = hasOtherName ? rules.filter((rule) => !rule.public) : rules;
  const needsWiderRule = hasOtherName && own.length > 0 && !own.some(({ site }) => site === EVERY_SITE);
  const portProtection = [...portRules.values()];
  const record = { ...(current ?? saved), protection: rules, port_protection: portProtection };
  return {
    protection: needsWiderRule ? [...own, signInRule(EVERY_SITE)] : own,
    portProtection,
    original: { record, isCopy: hasOtherName, isReplay: true },
  };
}
