import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import {
  coversHost,
  EVERY_SITE,
  findProtectionRule,
  rulesForPath,
  splitProtectedSite,
} from '../render/protection.ts';

export { findProtectionRule, rulesForHost } from '../render/protection.ts';

/** Makes some of an app's sites private. The record field `protection` is a list of these rules. */
export const protectionRuleSchema = z.looseObject({
  /** `HOST[/PATH]`. The host may be a wildcard or `EVERY_SITE`, and the path is a prefix. */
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
  /** The services that the rule has covered, each with the path of its site. Their new hosts inherit it. */
  services: z.array(z.looseObject({ name: z.string(), path: z.string() })).optional(),
});

export type ProtectionRule = z.output<typeof protectionRuleSchema>;

/**
 * The `password_hash` of a rule that admits only the clients in `from`. No password matches it.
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
  const { host, path } = splitProtectedSite(rule.site);
  const others = rules.filter(({ site }) => site !== rule.site);
  return rulesForPath(others, host, path || '/').length > 0;
}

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

const SITE_PATTERN = /^((?:\*\.)?[\w-]+(?:\.[\w-]+)*)(?::\d+)?((?:\/[\w~-][\w.~-]*|\/\.[\w-]+)*)\/?\*?$/;

/**
 * Returns the `site` of a rule for user input, which may be a URL.
 * @throws CoveyError `invalid`
 */
export function parseProtectedSite(text: string): string {
  if (text === EVERY_SITE) return EVERY_SITE;
  const [, host, path] = SITE_PATTERN.exec(text.toLowerCase().replace(/^https?:\/\//, '')) ?? [];
  if (host !== undefined) return `${host}${path}`;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid site.`, {
    hint: 'Use HOST or HOST/PATH, as `covey domain list APP` shows them.',
  });
}

/** @throws CoveyError `not-found` if the app does not serve the site's host */
export function assertServesSite(app: string, domains: readonly string[], site: string): void {
  if (site === EVERY_SITE) return;
  const { host } = splitProtectedSite(site);
  const hosts = domains.map((domain) => domain.replace(/:\d+$/, ''));
  if (hosts.some((own) => coversHost(own, host))) return;
  throw new CoveyError('not-found', `${app} has no site on the host ${host}.`, {
    hint: `Run \`covey domain list ${app}\` to list its sites.`,
  });
}

/**
 * Returns the rules without the one for `site`.
 * @throws CoveyError `refused` if the site has no rule of its own and another rule protects it
 */
export function withoutProtectedSite(
  app: string,
  rules: readonly ProtectionRule[],
  site: string,
): ProtectionRule[] {
  const others = rules.filter((rule) => rule.site !== site);
  const { host, path } = splitProtectedSite(site);
  const wider = others.length === rules.length ? findProtectionRule(others, host, path || '/') : undefined;
  if (wider === undefined || wider === 'ambiguous') return others;
  const scope = wider.site === EVERY_SITE ? `all sites of ${app} are` : `${wider.site} is`;
  throw new CoveyError('refused', `Cannot make only ${site} public, because ${scope} protected.`, {
    hint: `Protect each private site with \`covey domain protect ${app} HOST\`, then remove the wider protection with \`covey domain unprotect ${app} ${shellQuote(wider.site)}\`.`,
  });
}
