import { type CheckedKey, keyUsesAt, type PathWith } from '../../app/compose/keys.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';

interface RuleContext {
  /**
   * A `preview` runs a branch, which can be changed, so a key that cannot be isolated is rejected. A
   * `copy` tests a release as it is, and runs without that key. Rehearsals, including kept ones,
   * failover tests and backup verifications are copies.
   */
  use: 'preview' | 'copy';
  /** The changes made to isolate a preview. One sentence each. */
  warnings: Problem[];
  /** The reasons to reject the preview. One sentence each. */
  refusals: string[];
  /** Location in the compose model, such as `services.web.cap_add`. */
  path: string;
}

/** Returns the value that the preview gets for a compose key, or undefined to leave the key out. */
export type KeyRule = (value: unknown, context: RuleContext) => unknown;

export type KeyRules = Readonly<Record<string, KeyRule>>;

/** Compose prints null, false or an empty collection for a key that has no effect. */
const isUnset = (value: unknown): boolean =>
  !value || (typeof value === 'object' && Object.keys(value).length === 0);

export const allowKey: KeyRule = (value) => value;

export const omitKey: KeyRule = () => undefined;

export const omitWithWarning =
  (reason: string): KeyRule =>
  (value, { path, warnings }) => {
    const message = `The preview omits \`${path}\`: ${reason}.`;
    if (!isUnset(value)) warnings.push(createWarning('preview-key-omitted', { subject: path, message }));
  };

export const byUse =
  (rules: Record<RuleContext['use'], KeyRule>): KeyRule =>
  (value, context) =>
    rules[context.use](value, context);

const rejectKey = (reason: string): KeyRule =>
  byUse({
    preview: (value, { path, refusals }) => {
      if (!isUnset(value)) refusals.push(`\`${path}\` ${reason}`);
    },
    copy: omitWithWarning(`it ${reason}`),
  });

const unlistedKey = rejectKey('is not on the list of keys that a preview may use');

/** A copy runs next to live apps, on a node that may have other hardware than the master. */
export const nodeResource = byUse({ preview: allowKey, copy: omitWithWarning('it depends on the node') });

/**
 * Returns the rules for a mapping, from the column `copy` of the table of Compose keys.
 * @param rename replaces the live app's domains in all strings of a value
 */
export function copyRulesAt<P extends PathWith<'copy'>>(
  path: P,
  checks: Record<CheckedKey<P, 'copy'>, KeyRule>,
  rename: KeyRule,
): KeyRules {
  const checksByKey: KeyRules = checks;
  const named = { keep: allowKey, rename, node: nodeResource, omit: omitKey, unlisted: unlistedKey };
  const rules = keyUsesAt(path).map(([key, { copy = 'unlisted' }]): [string, KeyRule] => {
    if (copy === 'check') return [key, checksByKey[key] ?? unlistedKey];
    if (typeof copy === 'string') return [key, named[copy]];
    return [key, 'omit' in copy ? omitWithWarning(copy.omit) : rejectKey(copy.reject)];
  });
  return Object.fromEntries(rules);
}

/** Allows a string, or the strings of a list, that pass the test. The others are rejected. */
export const allowIf =
  (isSafe: (value: string) => boolean, reason: string): KeyRule =>
  (value, context) => {
    const unsafe = isUnset(value) ? [] : [value].flat().filter((item) => !isSafe(String(item)));
    if (unsafe.length === 0) return value;
    const { use, path, refusals, warnings } = context;
    const rejected = `\`${path}\` (${unsafe.join(', ')})`;
    const message = `The preview omits ${rejected}: it ${reason}.`;
    if (use === 'preview') refusals.push(`${rejected} ${reason}`);
    else warnings.push(createWarning('preview-key-omitted', { subject: path, message }));
    return Array.isArray(value) ? value.filter((item) => !unsafe.includes(item)) : undefined;
  };

export const forEachItem =
  (rule: KeyRule): KeyRule =>
  (value, context) =>
    Array.isArray(value) ? value.map((item) => rule(item, context)) : value;

/** Applies a rule to each value of a map whose keys the user chooses. */
export const forEachValue =
  (rule: KeyRule): KeyRule =>
  (value, context) =>
    mapEntries(value, context, () => rule);

/** Applies the rules to a map. A key without a rule is rejected; `x-` extensions are allowed. */
export const allowList =
  (rules: KeyRules): KeyRule =>
  (value, context) =>
    mapEntries(value, context, (key) => {
      if (Object.hasOwn(rules, key)) return rules[key] ?? omitKey;
      return key.startsWith('x-') ? allowKey : unlistedKey;
    });

function mapEntries(value: unknown, context: RuleContext, ruleFor: (key: string) => KeyRule): unknown {
  if (value === null || typeof value !== 'object') return value;
  const entries = Object.entries(value).map(([key, item]) => {
    const path = context.path === '' ? key : `${context.path}.${key}`;
    return [key, ruleFor(key)(item, { ...context, path })];
  });
  return Object.fromEntries(entries.filter(([, item]) => item !== undefined));
}
