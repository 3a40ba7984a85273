import * as fc from 'fast-check';
import {
  caddyTraps,
  haproxyTraps,
  hostileCaddyText,
  hostileHaproxyText,
  insertTrap,
} from './hostile-text.ts';
import { apps, host, type RawRecord } from './records.ts';

/**
 * A relative position in [0, 1). It is derived from an integer, because most random doubles are
 * close to 0.
 */
const position = fc.noBias(fc.integer({ min: 0, max: 999 })).map((share) => share / 1000);

/**
 * An insertion into a text, which may replace part of it. The text is inserted at any character, as
 * a line, as a word, or at the end.
 */
interface Edit {
  /** The relative position, in [0, 1). */
  at: number;
  cut: number;
  put: string;
  as: 'part' | 'line' | 'word' | 'end';
}

const edits = (put: fc.Arbitrary<string>, maxLength: number): fc.Arbitrary<Edit[]> =>
  fc.array(
    fc.record({
      at: position,
      cut: fc.oneof({ arbitrary: fc.constant(0), weight: 3 }, { arbitrary: fc.nat(12), weight: 1 }),
      put,
      as: fc.constantFrom('part' as const, 'line' as const, 'word' as const, 'end' as const, 'end' as const),
    }),
    { minLength: 1, maxLength },
  );

function applyEdits(text: string, changes: readonly Edit[]): string {
  return changes.reduce((current, { at, cut, put, as }) => {
    if (as === 'end') return current + put;
    const pieces = current.split(as === 'part' ? '' : as === 'line' ? /(?<=\n)/ : /(?<=\s)|(?=\s)/);
    const from = Math.floor(at * (pieces.length + 1));
    const removed = as === 'part' ? cut : Math.min(cut, 1);
    return [...pieces.slice(0, from), as === 'line' ? `${put}\n` : put, ...pieces.slice(from + removed)].join(
      '',
    );
  }, text);
}

/**
 * Returns a copy of a tree with one leaf changed, or one key if `keys` is true. `at` is its
 * relative position.
 */
function changeOne(value: unknown, at: number, change: (text: string) => unknown, keys: boolean): unknown {
  const count = { left: Math.floor(at * countPositions(value, keys)) };
  const walk = (item: unknown): unknown => {
    if (Array.isArray(item)) return item.map(walk);
    if (item !== null && typeof item === 'object')
      return Object.fromEntries(
        Object.entries(item).map(([key, inner]) => [
          keys && count.left-- === 0 ? String(change(key)) : key,
          walk(inner),
        ]),
      );
    return !keys && count.left-- === 0 ? change(String(item)) : item;
  };
  return walk(value);
}

function countPositions(value: unknown, keys: boolean): number {
  if (Array.isArray(value)) return value.reduce((sum: number, item) => sum + countPositions(item, keys), 0);
  if (value === null || typeof value !== 'object') return keys ? 0 : 1;
  return Object.values(value).reduce(
    (sum: number, item) => sum + countPositions(item, keys) + (keys ? 1 : 0),
    0,
  );
}

type Mutate = (record: RawRecord) => RawRecord;

const mutation: fc.Arbitrary<Mutate> = fc.oneof(
  edits(hostileCaddyText, 2).map(
    (changes): Mutate =>
      (record) => ({ ...record, caddyfile: applyEdits(String(record.caddyfile), changes) }),
  ),
  caddyTraps.map(
    (trap): Mutate =>
      (record) => ({ ...record, caddyfile: insertTrap(String(record.caddyfile), trap) }),
  ),
  fc.tuple(position, haproxyTraps).map(
    ([at, trap]): Mutate =>
      (record) => ({ ...record, haproxy: changeOne(record.haproxy, at, (text) => text + trap, false) }),
  ),
  fc.tuple(position, fc.constantFrom('backend x', ' frontend y', 'defaults', 'Global', '"backend" z')).map(
    ([at, line]): Mutate =>
      (record) => ({ ...record, haproxy: changeOne(record.haproxy, at, () => line, false) }),
  ),
  fc.tuple(position, edits(hostileHaproxyText, 2), fc.boolean()).map(
    ([at, changes, keys]): Mutate =>
      (record) => ({
        ...record,
        haproxy: changeOne(record.haproxy, at, (text) => applyEdits(text, changes), keys),
      }),
  ),
  fc.tuple(position, hostileHaproxyText, fc.boolean()).map(
    ([at, put, keys]): Mutate =>
      (record) => ({ ...record, haproxy: changeOne(record.haproxy, at, () => put, keys) }),
  ),
  // Copies a complete field from any app.
  fc.constantFrom(...apps.values()).chain((other) =>
    fc.constantFrom('caddyfile', 'haproxy', 'domains', 'urls').map(
      (key): Mutate =>
        (record) => ({ ...record, [key]: other[key] }),
    ),
  ),
  fc
    .array(
      fc.oneof(
        hostileHaproxyText,
        fc.constantFrom(...[...apps.keys()].map((name) => host(name.split('_')[0] ?? ''))),
      ),
      { maxLength: 3 },
    )
    .map(
      (domains): Mutate =>
        (record) => ({ ...record, domains: [record.domains, domains].flat() }),
    ),
  fc
    .tuple(
      fc.constantFrom('master', 'ip', 'slave', 'urls', 'domains', 'ct'),
      fc.oneof(hostileHaproxyText, fc.constantFrom('n1', 'n2', '192.0.2.9', 7)),
    )
    .map(
      ([key, value]): Mutate =>
        (record) => ({ ...record, [key]: value }),
    ),
);

/**
 * An app and its mutated record. `maintenance` is not a fault, but it also changes the
 * configuration.
 */
export interface MutatedApp {
  app: string;
  record: RawRecord;
  maintenance: boolean;
}

export const mutatedApp: fc.Arbitrary<MutatedApp> = fc
  .tuple(fc.constantFrom(...apps.keys()), fc.array(mutation, { minLength: 1, maxLength: 2 }), fc.boolean())
  .map(([app, mutations, maintenance]) => ({
    app,
    record: mutations.reduce((record, mutate) => mutate(record), apps.get(app) ?? {}),
    maintenance,
  }));
