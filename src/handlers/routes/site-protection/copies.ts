// A copy of an app is at least as closed as the app. Its hosts inherit the app's rules in the deploy, and
// these functions add the rule that makes the rest of the copy private.
import { isDeepStrictEqual } from 'node:util';
import { accessOf, withAccess } from '../../../app/entrances/access.ts';
import { withBoundRules } from '../../../app/entrances/binding.ts';
import { withInheritedRules } from '../../../app/entrances/inheritance.ts';
import { userSettingsOf } from '../../../app/model.ts';
import { isAddressOnly, NO_PASSWORD, type ProtectionRule } from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { requestedProtectionRule, signInRule } from '../../../app/rules/site-rules.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { EVERY_SITE, splitProtectedSite } from '../../../render/protection.ts';

/** Whether all sites ask for a password or the sign-in. */
const needsCredentials = (rules: readonly ProtectionRule[]): boolean =>
  rules.some((rule) => rule.site === EVERY_SITE && !rule.public && !isAddressOnly(rule));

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
  return {
    protection: rule && !needsCredentials(inherited.protection ?? []) ? [rule] : [],
    original: { record: inherited, isCopy: true },
  };
}

/**
 * Returns a preview's record after a command has changed the rules of its app. The new rules replace the
 * preview's copies of the previous ones. A rule that the app loses stays.
 */
export function withRulesOfOriginal(preview: AppRecord, previous: AppRecord, original: AppRecord): AppRecord {
  const [before, { rules: all, ...access }] = [accessOf(previous).rules, withBoundRules(accessOf(original))];
  const isNew = (rule: ProtectionRule) => !rule.public && !before.some((old) => isDeepStrictEqual(old, rule));
  const sites = accessOf(original)
    .rules.filter(isNew)
    .map(({ site }) => site);
  if (sites.length === 0) return preview;
  const replaced = before.filter(({ site }) => sites.includes(site)).map(({ id }) => id);
  const own = accessOf(preview);
  const kept = own.rules.filter(({ id }) => !replaced.includes(id));
  // The rules that were not changed fill the places of copies that had the same ID.
  const donors = all.filter(({ site, id }) => sites.includes(site) || replaced.includes(id));
  const staysPrivate = needsCredentials(own.rules) && !needsCredentials([...kept, ...donors]);
  const rules = staysPrivate ? [...kept, signInRule(EVERY_SITE)] : kept;
  const change = { before: { ...access, rules: donors, portRules: [] }, opens: [] };
  return withAccess(preview, withInheritedRules(change, { ...own, rules }, { isCopy: true }));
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
 * @param current the original's record, or its last one if it is destroyed. Its rules may be newer than the backup.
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
    port_protection: portProtection,
    original: { record, isCopy: hasOtherName, isReplay: true },
  };
}
