// The form of the rule editor, and the calls that it makes.
import type { SiteProtection__Output as SiteProtection } from '../../src/generated/covey/v1/SiteProtection.ts';
import { EVERY_SITE, rulesForPath, siteRulesOf, splitProtectedSite } from '../../src/render/protection.ts';
import { t } from '../i18n.ts';
import type { OperationCall } from '../operations/operation-call.ts';

/** What clients need. `current`, `generated` and `chosen` are passwords. */
export type RuleLogin = 'current' | 'sign-in' | 'generated' | 'chosen' | 'addresses' | 'public';

export interface RuleForm {
  login: RuleLogin;
  /** The password for the login `chosen`. */
  password: string;
  addresses: string;
  requiresBoth: boolean;
  exception: boolean;
}

const LOGIN_BY_METHOD: Readonly<Record<string, RuleLogin>> = {
  password: 'current',
  addresses: 'addresses',
  public: 'public',
};

/** Returns the form that shows a rule. A part that the rule lacks starts with its stricter value. */
export const ruleFormOf = (rule: SiteProtection | undefined): RuleForm => ({
  login: LOGIN_BY_METHOD[rule?.method ?? ''] ?? 'sign-in',
  password: '',
  addresses: rule?.from.join(', ') ?? '',
  requiresBoth: !rule || rule.method === 'addresses' || rule.from.length === 0 || rule.requiresBoth,
  exception: rule !== undefined && rule.method !== 'public' && rule.exception,
});

export const hasCredentials = ({ login }: RuleForm): boolean => login !== 'addresses' && login !== 'public';

/** Splits the text of an address field into the entries of `from`. */
export const splitAddresses = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

/** Returns the site as a stored rule names it. The peer validates it. The case of a public path matters. */
export function ruleSiteOf(typed: string): string {
  const { host, path } = splitProtectedSite(typed.replace(/^https?:\/\//i, ''));
  return `${host.toLowerCase().replace(/:\d+$/, '') || EVERY_SITE}${path.replace(/\/?\*?$/, '')}`;
}

export const findSiteRule = (
  protections: readonly SiteProtection[],
  site: string,
): SiteProtection | undefined =>
  protections.find((rule) => !rule.port && rule.site.toLowerCase() === site.toLowerCase());

export function ruleTitleOf({ site, port }: SiteProtection): string {
  if (port) return t('Port {}', port);
  const { host, path } = splitProtectedSite(site);
  if (host !== EVERY_SITE) return site;
  return path ? t('{} on all sites', path) : t('All sites');
}

/** Returns the other rules that also apply to the site, unless its own rule is an exception. */
export function widerRulesOf(protections: readonly SiteProtection[], site: string): SiteProtection[] {
  const { host, path } = splitProtectedSite(site);
  const others = siteRulesOf(protections).filter((rule) => rule.site.toLowerCase() !== site.toLowerCase());
  const own = { site, adds: true };
  // A path on all hosts is also below the rule of each single host.
  const hosts = host === EVERY_SITE ? others.map((rule) => splitProtectedSite(rule.site).host) : [host];
  const wider = hosts.flatMap((each) => {
    const applied = rulesForPath([own, ...others], each, path);
    return applied.includes(own) ? applied.slice(applied.indexOf(own) + 1) : [];
  });
  return protections.filter((rule) => wider.some((each) => each.site === rule.site));
}

const LOGIN_FLAGS = {
  'sign-in': ['--sign-in'],
  generated: ['--password'],
  chosen: ['--ask-password'],
  addresses: [],
};

interface EditedRule {
  app: string;
  site: string;
  /** The site's rule before the edit. */
  current: SiteProtection | undefined;
  /** The password for the login `generated`. */
  generated: string;
}

/** Returns the call that stores the form, or undefined if the form is incomplete. */
export function ruleCall(
  { app, site, current, generated }: EditedRule,
  form: RuleForm,
): OperationCall | undefined {
  const { login } = form;
  if (login === 'public')
    return {
      method: 'Protect',
      request: { app, site, access: 'public', exception: true },
      command: ['domain', 'unprotect', app, site, '--public'],
    };
  const from = splitAddresses(form.addresses);
  const password = login === 'generated' ? generated : login === 'chosen' ? form.password : '';
  if (login === 'addresses' && from.length === 0) return undefined;
  if (login === 'chosen' && (password.length < 12 || password.length > 256)) return undefined;
  // Setting the sign-in again would end its sessions.
  const isUnchanged = login === 'current' || (login === 'sign-in' && current?.method === 'sign-in');
  const access = isUnchanged ? 'unchanged' : password ? 'password' : login;
  const requiresBoth = hasCredentials(form) && from.length > 0 && form.requiresBoth;
  const { exception } = form;
  // Only a rule that the form has shown may lose parts.
  const replace = current !== undefined;
  const flags = [
    ...fromFlags(from),
    ...(isUnchanged ? ['--keep-login'] : LOGIN_FLAGS[login]),
    ...(hasCredentials(form) && from.length > 0 ? [requiresBoth ? '--both' : '--either'] : []),
    ...(exception ? ['--exception'] : current?.exception ? ['--no-exception'] : []),
    ...(replace ? ['--replace'] : []),
  ];
  return {
    method: 'Protect',
    request: { app, site, access, password, from, requiresBoth, exception, replace },
    command: ['domain', 'protect', app, ...(site === EVERY_SITE ? [] : [site]), ...flags],
  };
}

const fromFlags = (from: readonly string[]) => from.flatMap((entry) => ['--from', entry]);

export function portRuleCall(app: string, port: number, addresses: string): OperationCall | undefined {
  const from = splitAddresses(addresses);
  if (from.length === 0) return undefined;
  return {
    method: 'Protect',
    request: { app, site: `${port}`, access: 'addresses', from },
    command: ['domain', 'protect', app, `${port}`, ...fromFlags(from)],
  };
}

export function removeRuleCall(app: string, { site, port, method }: SiteProtection): OperationCall {
  const target = port ? `${port}` : site;
  const isPublic = method === 'public';
  return {
    method: 'Protect',
    request: { app, site: target, access: isPublic ? 'inherit' : 'public' },
    command: isPublic
      ? ['domain', 'protect', app, target, '--inherit']
      : ['domain', 'unprotect', app, target],
  };
}
