import type { Limits } from '../../access/people.ts';
import { CoveyError } from '../../lib/errors.ts';

/** What the rules know of the release and of whose it is. */
export interface About {
  readonly limits: Limits;
  readonly project: string;
  /** The release's folder, as a full path. */
  readonly folder: string;
  /** Paths in that folder from which a link leads out of it. */
  readonly leaving: ReadonlySet<string>;
  /** The driver of volumes that move. */
  readonly driver: string;
  readonly services: readonly string[];
  /** Those on the network where Caddy is, in lower case. */
  readonly reached: readonly string[];
  /** Of these, as they are written, those that run without anybody's asking. */
  readonly answering: readonly string[];
  /** Secrets that are files of the repository. */
  readonly inFiles: readonly string[];
  /** Names of containers of apps that are not the tenant's. */
  readonly taken: readonly string[];
}

export interface Fault {
  /** From the top of what compose prints. */
  readonly path: readonly string[];
  /** What is wrong, as a clause that follows the path and a colon. */
  readonly what: string;
  readonly instead: string;
  /** A text that stands in the item that is meant, where that is one of a list. */
  readonly needle?: string;
}

/** What is wrong with a value that compose printed; nothing: it is allowed. */
export type Rule = (value: unknown, path: readonly string[], about: About) => Fault[];

export type Rules = Readonly<Record<string, Rule>>;

/** Harmless, whatever it says. */
export const any: Rule = () => [];

/** One rule for several keys. */
export const alike = (keys: string, rule: Rule): Rules =>
  Object.fromEntries(keys.split(' ').map((key) => [key, rule]));

/** What compose prints where nothing was said, or where something was switched off. */
export function isNothing(value: unknown): boolean {
  if (value === null || value === undefined || value === '' || value === false) return true;
  return typeof value === 'object' && Object.keys(value).length === 0;
}

/** Not for tenants, whatever it says, but for nothing at all. */
export const never =
  (instead: string, why = 'this setting is not allowed for tenants'): Rule =>
  (value, path) =>
    isNothing(value) ? [] : [{ path, what: why, instead }];

/** One of these values, as texts. */
export const oneOf =
  (values: readonly string[], instead = `Use ${values.join(' or ')}.`): Rule =>
  (value, path) =>
    isNothing(value) || values.includes(String(value))
      ? []
      : [{ path, what: `${shown(value)} is not allowed for tenants`, instead, needle: String(value) }];

/** A text of which `fault` knows what is wrong. */
export const text =
  (fault: (value: string, about: About) => Omit<Fault, 'path'> | undefined): Rule =>
  (value, path, about) => {
    if (value === null || value === undefined) return [];
    const found = fault(typeof value === 'object' ? JSON.stringify(value) : String(value), about);
    return found ? [{ needle: String(value), ...found, path }] : [];
  };

/** Each item of a list, or each value of a map. */
export const each =
  (rule: Rule): Rule =>
  (value, path, about) =>
    Array.isArray(value)
      ? value.flatMap((item) => rule(item, path, about).map((fault) => ({ ...itself(item), ...fault })))
      : Object.entries(value ?? {}).flatMap(([key, item]) => rule(item, [...path, key], about));

/** By what an item of a list is known, in whichever form somebody wrote it. */
function itself(item: unknown): Pick<Fault, 'needle'> {
  const { target, source } = (item ?? {}) as Record<string, unknown>;
  const needle = typeof item === 'string' ? item : (target ?? source);
  return needle === undefined ? {} : { needle: String(needle) };
}

/** A map with these keys and no others. What is no map is what compose never prints there. */
export const map =
  (rules: Rules): Rule =>
  (value, path, about) => {
    if (value === null || value === undefined) return [];
    if (typeof value !== 'object' || Array.isArray(value))
      return [{ path, what: `${shown(value)} has the wrong type`, instead: 'Write it as a mapping.' }];
    return Object.entries(value).flatMap(([key, item]) => {
      if (key.startsWith('x-')) return []; // compose leaves these alone
      const rule = Object.hasOwn(rules, key) ? rules[key] : undefined;
      return (rule ?? unknown)(item, [...path, key], about);
    });
  };

const unknown: Rule = (value, path) =>
  value === null
    ? []
    : [
        {
          path,
          what: 'this setting is not on the allowlist for tenants',
          instead: 'Remove it, or contact a cluster admin if your app needs it.',
        },
      ];

/** All of them. */
export const both =
  (...rules: Rule[]): Rule =>
  (value, path, about) =>
    rules.flatMap((rule) => rule(value, path, about));

export const shown = (value: unknown): string =>
  (typeof value === 'string' ? value : (JSON.stringify(value) ?? '')).slice(0, 100);

/** What cannot be read is told to everybody: see `examineRelease`. */
export function ifReadable<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'invalid') return [];
    throw thrown;
  }
}
