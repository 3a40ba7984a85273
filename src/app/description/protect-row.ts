import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { parseClientAddresses } from '../client-addresses.ts';
import { portExtension, refineWith } from '../definition/refine.ts';
import {
  assertServesSite,
  isException,
  methodOfRule,
  type ProtectionRule,
  parseProtectedSite,
  servesSite,
} from '../protection.ts';
import { hashSitePassword, isPasswordHash, matchesSitePassword } from '../rules/passwords.ts';
import { isProtectablePort, withPortAccess } from '../rules/port-rules.ts';
import {
  assertRehearsalPrivate,
  type RuleChange,
  withoutIdleExceptions,
  withRuleChange,
} from '../rules/site-rules.ts';
import { type AppState, defineSetting, HIDDEN, withFields } from './row.ts';

const ruleSchema = z
  .strictObject({
    site: z
      .string()
      .superRefine(refineWith(parseProtectedSite))
      .optional()
      .describe('HOST[/PATH], or /PATH for all hosts. The default is "*", for all sites.'),
    port: portExtension.optional().describe('A published TCP port, instead of a site.'),
    from: z
      .array(z.string().superRefine(refineWith((text) => parseClientAddresses([text]))))
      .min(1)
      .optional()
      .describe('The addresses, networks and address lists of the clients.'),
    password: z
      .string()
      .optional()
      .describe('A password of at least 12 characters, or its hash from an export.'),
    'sign-in': z
      .literal(true)
      .optional()
      .describe("Requires covey's sign-in. Default without `from` and `password`."),
    either: z
      .literal(true)
      .optional()
      .describe('Admits a client by `from` or by the credentials, instead of by both.'),
    exception: z.literal(true).optional().describe('Replaces the wider rules instead of adding to them.'),
    public: z.literal(true).optional().describe('Admits everyone to this site of a private app.'),
  })
  .superRefine((rule, issue) => {
    const fault = faultOf(rule);
    if (fault) issue.addIssue(fault);
  });

type Rule = z.output<typeof ruleSchema>;

function faultOf({
  site,
  port,
  from,
  public: isPublic,
  ...credentials
}: Record<string, unknown>): string | undefined {
  const hasOptions = Object.keys(credentials).length > 0;
  if (port)
    return !from || site || isPublic || hasOptions
      ? 'a rule for a port needs `from`, and no other key'
      : undefined;
  if (isPublic)
    return !site || from || hasOptions ? 'a public rule needs `site`, and no other key' : undefined;
  if (credentials.password === '') return 'the password is empty';
  return credentials.password && credentials['sign-in']
    ? '`password` and `sign-in` exclude each other'
    : undefined;
}

const siteOf = (rule: Rule): string =>
  parseProtectedSite(rule.site ?? EVERY_SITE, { isPublic: rule.public === true });

const idOf = (rule: Rule): string => (rule.port ? String(rule.port) : siteOf(rule).toLowerCase());

/** Returns a rule as `read` spells it, so that one from `x-covey` equals the stored one. */
export function normalizeRule(rule: Rule): Rule {
  const needsSignIn = !rule.port && !rule.public && !rule.from && !rule.password;
  return {
    ...rule,
    ...(!rule.port && { site: siteOf(rule) }),
    ...(rule.from && { from: parseClientAddresses(rule.from) }),
    ...(needsSignIn && { 'sign-in': true }),
  };
}

/** Returns the sites that a value of `protect` restricts. */
export const restrictedSitesIn = (rules: readonly Rule[] | null | undefined): string[] =>
  (rules ?? []).flatMap((rule) => (rule.port || rule.public ? [] : siteOf(rule)));

function describeRule(rule: ProtectionRule, all: readonly ProtectionRule[]): Rule {
  const { site, from, password_hash: password } = rule;
  const method = methodOfRule(rule);
  if (method === 'public') return { site, public: true };
  return {
    site,
    ...(from && { from }),
    ...(method === 'password' && { password }),
    ...(method === 'sign-in' && { 'sign-in': true }),
    ...(from && method !== 'addresses' && !rule.requires_both && { either: true }),
    ...(isException(rule, all) && { exception: true }),
  };
}

/** A rule whose site or port is gone is not listed. It stays in the record, for the next way to its service. */
function readRules({ record }: AppState): Rule[] {
  const rules = record.protection ?? [];
  return [
    ...rules.filter(({ site }) => servesSite(record.domains, site)).map((rule) => describeRule(rule, rules)),
    ...(record.port_protection ?? []).flatMap(({ port, from }) =>
      isProtectablePort(record, port) ? { port, from } : [],
    ),
  ];
}

/**
 * Returns the rules with the hashes of their passwords. An unchanged password keeps its hash from `earlier`.
 * @throws CoveyError `invalid`
 */
export function withPasswordHashes(rules: readonly Rule[], earlier: readonly Rule[]): Promise<Rule[]> {
  const hashOf = async (password: string, id: string): Promise<string> => {
    if (isPasswordHash(password)) return password;
    const known = earlier.find((each) => idOf(each) === id)?.password;
    if (known && (password === HIDDEN || (await matchesSitePassword(password, known)))) return known;
    return await hashSitePassword(password);
  };
  return Promise.all(
    rules.map(async (rule) =>
      rule.password ? { ...rule, password: await hashOf(rule.password, idOf(rule)) } : rule,
    ),
  );
}

function changeOf(rule: Rule, current: Rule | undefined): RuleChange {
  const [site, from] = [siteOf(rule), parseClientAddresses(rule.from ?? [])];
  if (rule.public) return { site, access: 'public', exception: true, from };
  const method = rule.password ? 'password' : rule['sign-in'] || from.length === 0 ? 'sign-in' : 'addresses';
  // Sessions end only if the credentials change.
  const isSame =
    method === 'password'
      ? rule.password === current?.password
      : method === 'sign-in' && current?.['sign-in'];
  return {
    site,
    access: isSame ? 'unchanged' : method,
    ...(rule.password && { passwordHash: rule.password }),
    from,
    requiresBoth: !rule.either,
    exception: rule.exception ?? false,
    replace: true,
  };
}

async function writeRules(state: AppState, given: readonly Rule[] = []): Promise<AppState> {
  const { name: app, record } = state;
  const current = readRules(state);
  const wanted = await withPasswordHashes(given, current);
  const twice = wanted.map(idOf).find((id, at, all) => all.indexOf(id) !== at);
  if (twice) throw new CoveyError('invalid', `${twice} has two rules.`, { hint: 'Combine them into one.' });
  const removed = current.map(idOf).filter((id) => !wanted.some((rule) => idOf(rule) === id));
  let next = {
    ...record,
    protection: withoutIdleExceptions(record.protection ?? []).filter(
      ({ site }) => !removed.includes(site.toLowerCase()),
    ),
    port_protection: (record.port_protection ?? []).filter(({ port }) => !removed.includes(String(port))),
  };
  for (const rule of wanted) {
    const old = current.find((each) => idOf(each) === idOf(rule));
    if (rule.port) {
      const changed = withPortAccess(
        { name: app, record: next },
        rule.port,
        parseClientAddresses(rule.from ?? []),
      );
      next = { ...next, port_protection: changed.port_protection ?? [] };
    } else if (!isDeepStrictEqual(rule, old)) {
      // A mistyped host would leave the intended one public.
      assertServesSite(app, record.domains, siteOf(rule));
      next = { ...next, protection: withRuleChange(app, next.protection, changeOf(rule, old)) };
    }
  }
  return withFields(state, assertRehearsalPrivate({ name: app, record: next }));
}

export const PROTECT_ROW = defineSetting({
  help: 'The rules that admit only some clients to sites and ports.',
  example: '[{ site: "*", from: [192.0.2.0/24] }]',
  guide: 'protect-site',
  lifetime: 'app',
  compose: 'merged',
  flag: ['--protect <site>', "require covey's sign-in at HOST[/PATH] (repeatable)"],
  fields: ['protection', 'port_protection'],
  isCopied: true,
  schema: z.array(ruleSchema),
  fallback: () => [],
  idOf,
  read: readRules,
  write: writeRules,
  conceal: (rules) => rules.map((rule) => (rule.password ? { ...rule, password: HIDDEN } : rule)),
});
