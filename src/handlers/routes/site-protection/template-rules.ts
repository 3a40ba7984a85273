import { parseEntranceNames } from '../../../app/entrances/names.ts';
import { type ProtectionRule, parseProtectedSite } from '../../../app/protection.ts';
import { signInRule, withRuleChange } from '../../../app/rules/site-rules.ts';
import type { UpRequest__Output as UpRequest } from '../../../generated/covey/v1/UpRequest.ts';
import { EVERY_SITE } from '../../../render/protection.ts';

/** Ports and `host-network` have neither a dot nor an asterisk. */
const isSiteName = (name: string): boolean => /[.*]/.test(name);

/**
 * Returns the rules of a new app from a template, which may make its first user the administrator. All sites
 * require the sign-in, except those that the request opens. That rule also keeps the app's ports closed.
 * @param requested the rules from the request's `protect`, which take precedence
 * @throws CoveyError `invalid` for a site, `refused` for too many rules
 */
export function rulesOfNewTemplateApp(
  { app, open }: Pick<UpRequest, 'app' | 'open'>,
  requested: readonly ProtectionRule[],
): ProtectionRule[] {
  const opened = parseEntranceNames(open)
    .filter(isSiteName)
    .map((name) => parseProtectedSite(name, { isPublic: true }));
  if (opened.includes(EVERY_SITE)) return [...requested];
  const isRequested = (site: string) => requested.some((rule) => rule.site === site);
  let rules = isRequested(EVERY_SITE) ? [...requested] : [signInRule(EVERY_SITE), ...requested];
  for (const site of opened.filter((each) => !isRequested(each)))
    rules = withRuleChange(app, rules, { site, access: 'public', exception: true, from: [] });
  return rules;
}
