import { isDeepStrictEqual } from 'node:util';
import type { SettingChange } from '../../lib/setting-changes.ts';
import type { ValuePath } from './schema.ts';

/** The flags with which a user consents to a change. */
export type Consent = '--prune' | '--allow-access' | '--allow-data-loss';

/** One difference between the file and the cluster, with the calls that remove it. */
export interface Difference {
  action: 'create' | 'change' | 'remove';
  /** Such as `app shop`. */
  subject: string;
  path: ValuePath;
  changes: SettingChange[];
  needs: Consent[];
  /** The subjects that must be applied first. */
  after?: string[];
  /** The node that does most of the work, if it is known. */
  node?: string | undefined;
  /** Resolves to the warnings. */
  apply(): Promise<string[] | undefined>;
}

/** Compares two mappings key by key. The values of `secretKeys` are not shown. */
export function compareMappings(
  before: object,
  after: object,
  isSecret: (key: string) => boolean = () => false,
): SettingChange[] {
  const [old, next] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  return [...new Set([...old.keys(), ...next.keys()])].flatMap((key) => {
    const itemsOf = (all: typeof old): string[] => [all.get(key) ?? []].flat().map(String);
    if (isSecret(key))
      return isDeepStrictEqual(old.get(key), next.get(key))
        ? []
        : { key, added: [], removed: [], changed: ['(secret)'] };
    const added = itemsOf(next).filter((item) => !itemsOf(old).includes(item));
    const removed = itemsOf(old).filter((item) => !itemsOf(next).includes(item));
    return added.length + removed.length === 0 ? [] : { key, added, removed, changed: [] };
  });
}

export const consents = (conditions: Partial<Record<Consent, unknown>>): Consent[] =>
  Object.entries(conditions).flatMap(([flag, isNeeded]) => (isNeeded ? (flag as Consent) : []));
