import type { TenantLimits } from '../../access/people.ts';
import { unlessInvalid } from '../../lib/errors.ts';
import { type CheckedKey, keyUsesAt, type PathWith } from '../compose/keys.ts';

/** The facts about the release and its tenant that rules can use. */
export interface PolicyScope {
  readonly limits: TenantLimits;
  readonly project: string;
  /** The absolute path of the release directory. */
  readonly releaseDir: string;
  /** The paths in that directory that a symbolic link leads out of it. */
  readonly leaving: ReadonlySet<string>;
  /** The driver of replicated volumes. */
  readonly driver: string;
  readonly services: readonly string[];
  /** The services on Caddy's network, in lower case. */
  readonly proxiedServices: readonly string[];
  /** The services on that network that start by default, with their names as written. */
  readonly upstreamServices: readonly string[];
  /** The secrets that a build gets as files: from the repository, or written by covey. */
  readonly fileSecrets: readonly string[];
  /** The container names of apps that do not belong to the tenant. */
  readonly taken: readonly string[];
  /** See `AppModel.adaptsProject`. */
  readonly isAdapted?: boolean;
  /** The keys of the networks that Caddy joins. */
  readonly proxiedNetworks?: readonly string[];
}

export interface PolicyFault {
  /** The path from the root of the compose model. */
  readonly path: readonly string[];
  /** The problem, as a clause that follows the path and a colon. */
  readonly what: string;
  readonly instead: string;
  /** A text that identifies the offending item, if the value is a list. */
  readonly needle?: string;
}

/** Checks a value of the compose model. Returns an empty list if the value is allowed. */
export type PolicyRule = (value: unknown, path: readonly string[], scope: PolicyScope) => PolicyFault[];

export type PolicyRules = Readonly<Record<string, PolicyRule>>;

/** Allows any value. */
export const allowAny: PolicyRule = () => [];

/** Applies one rule to several space-separated keys. */
export const ruleForKeys = (keys: string, rule: PolicyRule): PolicyRules =>
  Object.fromEntries(keys.split(' ').map((key) => [key, rule]));

/** Whether compose printed the value for a setting that is missing or turned off. */
export function isUnsetValue(value: unknown): boolean {
  if (value === null || value === undefined || value === '' || value === false) return true;
  return typeof value === 'object' && Object.keys(value).length === 0;
}

/** Forbids a setting, unless it is unset. */
export const forbid =
  (instead: string, why = 'this setting is not allowed for tenants'): PolicyRule =>
  (value, path) =>
    isUnsetValue(value) ? [] : [{ path, what: why, instead }];

/** Allows only the given values, which are compared as strings. */
export const allowOneOf =
  (values: readonly string[], instead = `Use ${values.join(' or ')}.`): PolicyRule =>
  (value, path) =>
    isUnsetValue(value) || values.includes(String(value))
      ? []
      : [
          {
            path,
            what: `${formatSettingValue(value)} is not allowed for tenants`,
            instead,
            needle: String(value),
          },
        ];

/** Checks a value as a string with the function `fault`. */
export const stringRule =
  (fault: (value: string, scope: PolicyScope) => Omit<PolicyFault, 'path'> | undefined): PolicyRule =>
  (value, path, scope) => {
    if (value === null || value === undefined) return [];
    const found = fault(typeof value === 'object' ? JSON.stringify(value) : String(value), scope);
    return found ? [{ needle: String(value), ...found, path }] : [];
  };

/** Applies a rule to each item of a list, or to each value of a map. */
export const eachItemRule =
  (rule: PolicyRule): PolicyRule =>
  (value, path, scope) =>
    Array.isArray(value)
      ? value.flatMap((item) => rule(item, path, scope).map((fault) => ({ ...needleOf(item), ...fault })))
      : Object.entries(value ?? {}).flatMap(([key, item]) => rule(item, [...path, key], scope));

/** Returns a text that identifies a list item in both its short and its long syntax. */
function needleOf(item: unknown): Pick<PolicyFault, 'needle'> {
  const { target, source } = (item ?? {}) as Record<string, unknown>;
  const needle = typeof item === 'string' ? item : (target ?? source);
  return needle === undefined ? {} : { needle: String(needle) };
}

/** Allows a map with only the given keys. Compose never prints another type where a map belongs. */
export const mappingRule =
  (rules: PolicyRules): PolicyRule =>
  (value, path, scope) => {
    if (value === null || value === undefined) return [];
    if (typeof value !== 'object' || Array.isArray(value))
      return [
        { path, what: `${formatSettingValue(value)} has the wrong type`, instead: 'Write it as a mapping.' },
      ];
    return Object.entries(value).flatMap(([key, item]) => {
      if (key.startsWith('x-')) return []; // compose ignores extension keys
      const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
      return (rule ?? unknownKeyRule)(item, [...path, key], scope);
    });
  };

/** Denies a key that is not on the allowlist. */
export const unknownKeyRule: PolicyRule = (value, path) =>
  value === null
    ? []
    : [
        {
          path,
          what: 'this setting is not on the allowlist for tenants',
          instead: 'Remove it, or contact a cluster admin if your app needs it.',
        },
      ];

/**
 * Returns the allowlist for a mapping, from the column `tenant` of the table of Compose keys. Any other
 * key is forbidden, including those of a newer compose.
 */
export function tenantRulesAt<P extends PathWith<'tenant'>>(
  path: P,
  checks: Record<CheckedKey<P, 'tenant'>, PolicyRule>,
): PolicyRules {
  const checksByKey: PolicyRules = checks;
  const rules = keyUsesAt(path).flatMap(([key, { tenant }]): [string, PolicyRule][] => {
    if (tenant === 'allow') return [[key, allowAny]];
    if (tenant === 'check') return [[key, checksByKey[key] ?? unknownKeyRule]];
    return typeof tenant === 'object' ? [[key, forbid(tenant.deny)]] : [];
  });
  return Object.fromEntries(rules);
}

/** Applies all of the rules. */
export const allRules =
  (...rules: PolicyRule[]): PolicyRule =>
  (value, path, scope) =>
    rules.flatMap((rule) => rule(value, path, scope));

export const formatSettingValue = (value: unknown): string =>
  (typeof value === 'string' ? value : (JSON.stringify(value) ?? '')).slice(0, 100);

/** Ignores parse errors, because `tryDescribeRelease` reports those for every app. */
export const ignoreInvalid = <T>(read: () => T[]): T[] => unlessInvalid(read) ?? [];
