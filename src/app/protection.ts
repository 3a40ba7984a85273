import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { coversHost, EVERY_SITE, rulesForPath, splitProtectedSite } from '../render/protection.ts';

export { isPublicRequest, rulesForHost, siteRulesOf } from '../render/protection.ts';

/** Makes some of an app's sites private. The record field `protection` is a list of these rules. */
export const protectionRuleSchema = z.looseObject({
  /**
   * `HOST[/PATH]`. The host may be a wildcard or `EVERY_SITE`, and the path is a prefix. It is in lower case,
   * except for the path of a public rule.
   */
  site: z.string(),
  /** A random value to which sessions are bound, so that replacing the rule invalidates them. */
  id: z.string(),
  /** The scrypt hash of the site's password. If absent, the site requires covey's sign-in. */
  password_hash: z.string().optional(),
  /** The clients that need no credentials: addresses, networks and names of address lists. */
  from: z.array(z.string()).optional(),
  /** True if a client needs both an address in `from` and the credentials. */
  requires_both: z.boolean().optional(),
  /**
   * True if the wider rules apply as well. Otherwise the rule is an exception to them, like all rules
   * of version 0.5.0.
   */
  adds: z.boolean().optional(),
  /** True for an exception that admits everyone. Its path matches whole segments only. */
  public: z.boolean().optional(),
  /** The site of the rule from which this one was inherited, and whose changes it follows. */
  inherited_from: z.string().optional(),
  /** The services that the rule has covered, each with the path of its site. Their new hosts inherit it. */
  services: z.array(z.looseObject({ name: z.string(), path: z.string() })).optional(),
});

export type ProtectionRule = z.output<typeof protectionRuleSchema>;

/**
 * The `password_hash` of a rule that admits only the clients in `from`. No password matches it. A public
 * rule has it too, so that a peer of 0.5.0 admits no client instead of every user who can sign in.
 */
export const NO_PASSWORD = '!';

export const isAddressOnly = (rule: ProtectionRule): boolean =>
  rule.password_hash === NO_PASSWORD && !rule.public;

/** Returns the `method` of the API's `SiteProtection`. */
export function methodOfRule(rule: ProtectionRule): 'public' | 'addresses' | 'sign-in' | 'password' {
  if (rule.public) return 'public';
  if (isAddressOnly(rule)) return 'addresses';
  return rule.password_hash === undefined ? 'sign-in' : 'password';
}

/**
 * Whether a rule replaces the wider ones. A rule of version 0.5.0 has no `adds`, and is an exception
 * only if the app has a wider rule.
 */
export function isException(rule: ProtectionRule, rules: readonly ProtectionRule[]): boolean {
  if (rule.public || rule.adds !== undefined) return !rule.adds;
  return overlapsOf({ ...rule, adds: true }, rules).length > 0;
}

/** Returns the wider rules that a request to the rule's site has to satisfy as well. */
export function overlapsOf(rule: ProtectionRule, rules: readonly ProtectionRule[]): ProtectionRule[] {
  const all = [rule, ...rules.filter(({ site }) => site !== rule.site)];
  const { path } = splitProtectedSite(rule.site);
  const hosts = new Set(all.map(({ site }) => splitProtectedSite(site).host));
  return [...hosts].flatMap((host) => {
    const required = rulesForPath(all, host, path || '/');
    return required.includes(rule) ? required.slice(required.indexOf(rule) + 1) : [];
  });
}

/** Returns the sites that the rules restrict. */
export const restrictedSitesOf = (
  rules: readonly Pick<ProtectionRule, 'site' | 'public'>[] | null | undefined,
): string[] => (rules ?? []).flatMap((rule) => (rule.public ? [] : rule.site));

export const containerPortSchema = z.looseObject({ service: z.string(), port: z.int() });

export type ContainerPort = z.output<typeof containerPortSchema>;

/** Admits only some clients to a port of the app. The record field `port_protection` is a list of these rules. */
export const portRuleSchema = z.looseObject({
  port: z.int(),
  from: z.array(z.string()),
  /** The container ports that the rule has covered. A new way to one of them inherits the rule. */
  targets: z.array(containerPortSchema).optional(),
});

export type PortProtectionRule = z.output<typeof portRuleSchema>;

/** The fields of a record that restrict its clients. */
export interface AppProtection {
  protection?: readonly ProtectionRule[] | null | undefined;
  port_protection?: readonly PortProtectionRule[] | null | undefined;
}

/** The API's `SiteProtection`. */
interface DescribedProtection {
  site: string;
  method: string;
  from?: string[];
  port?: number;
  requiresBoth?: boolean;
  exception?: boolean;
}

/** Describes a record's rules for the API, without their hashes. The rules for sites come first. */
export function describeProtection({
  protection,
  port_protection: portRules,
}: AppProtection): DescribedProtection[] {
  return [
    ...(protection ?? []).map((rule) => ({
      site: rule.site,
      method: methodOfRule(rule),
      ...(rule.from && { from: rule.from }),
      ...(rule.requires_both && { requiresBoth: true }),
      ...(isException(rule, protection ?? []) && { exception: true }),
    })),
    ...(portRules ?? []).map(({ port, from }) => ({ site: '', method: 'addresses', from, port })),
  ];
}

/** Returns the entries of `from` in all of an app's rules. */
export const clientAddressesOf = ({ protection, port_protection: portRules }: AppProtection): string[] => [
  ...new Set([...(protection ?? []), ...(portRules ?? [])].flatMap(({ from = [] }) => from)),
];

/**
 * Returns the port if user input names one instead of a site.
 * @throws CoveyError `invalid` for a number that is not a port
 */
export function parseProtectedPort(text: string): number | undefined {
  const [, digits] = /^(\d+)(?:\/tcp)?$/.exec(text) ?? [];
  if (digits === undefined && !/^\d+(?:-\d+)?(?:\/(?:tcp|udp))?$/.test(text)) return undefined;
  const port = Number(digits);
  if (port >= 1 && port <= 65_535) return port;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a single TCP port.`, {
    hint: 'Use one port from 1 to 65535. covey cannot protect UDP ports.',
  });
}

/** Checks the values of `--protect` against those of `--protect-from`. Errors: `invalid`. */
export function assertProtectFlagsComplete(protect: readonly string[], from: readonly string[]): void {
  if (protect.length === 0 && from.length > 0)
    throw new CoveyError('invalid', '`--protect-from` needs a site or a port to protect.', {
      hint: "Add `--protect '*'` for all sites, `--protect HOST` or `--protect PORT`.",
    });
  const [port] = protect.flatMap((entry) => parseProtectedPort(entry) ?? []);
  if (port !== undefined && from.length === 0)
    throw new CoveyError('invalid', `Port ${port} cannot require the sign-in.`, {
      hint: 'Add `--protect-from ADDRESS`, which admits clients by their address.',
    });
}

const SITE_PATTERN =
  /^(?:(\*)|((?:\*\.)?[\w-]+(?:\.[\w-]+)*)(?::\d+)?)((?:\/[\w~-][\w.~-]*|\/\.[\w-]+)*)(?:\/\*?|(?<!\*)\*)?$/;

/**
 * Returns the `site` of a rule for user input, which may be a URL. A path alone applies to all hosts.
 * @param isPublic the path retains its case, because a public rule must not cover other spellings
 * @throws CoveyError `invalid`
 */
export function parseProtectedSite(text: string, { isPublic = false } = {}): string {
  const address = text.replace(/^https?:\/\/(?!\/)/i, '').replace(/^\//, `${EVERY_SITE}/`);
  const [, everyHost, host = everyHost, path = ''] = SITE_PATTERN.exec(address) ?? [];
  if (host !== undefined) return `${host.toLowerCase()}${isPublic ? path : path.toLowerCase()}`;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid site.`, {
    hint: 'Use HOST or HOST/PATH, as `covey domain list APP` shows them, or /PATH for all hosts.',
  });
}

export function servesSite(domains: readonly string[], site: string): boolean {
  const { host } = splitProtectedSite(site);
  return host === EVERY_SITE || domains.some((domain) => coversHost(domain.replace(/:\d+$/, ''), host));
}

/** @throws CoveyError `not-found` if the app does not serve the site's host */
export function assertServesSite(app: string, domains: readonly string[], site: string): void {
  if (servesSite(domains, site)) return;
  const { host } = splitProtectedSite(site);
  throw new CoveyError('not-found', `${app} has no site on the host ${host}.`, {
    hint: `Run \`covey domain list ${app}\` to list its sites.`,
  });
}
