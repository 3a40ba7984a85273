import { randomBytes, randomInt } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { APP_PREFIX, JOURNAL_PREFIX, LAST_KNOWN_PREFIX, RELEASES_PREFIX } from '../../app/keys.ts';
import type { VariablesReference } from '../../app/settings/settings.ts';
import {
  type AppVariable,
  changeVariables,
  isPreviewVariable,
  previewVariableChanges,
  type RequestedVariableChanges,
  type VariableSet,
} from '../../app/settings/variables.ts';
import type { Kv } from '../../consul/kv.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { SecretHolder } from './vault/cipher.ts';
import type { Vault } from './vault/vault.ts';

/**
 * A version of an app's variables is one secret in the vault, so key rotation and backups cover it.
 * No user can name it, because the name of a secret cannot start with a dot.
 */
const VERSION_PREFIX = '.variables-';

export const secretNameOfVersion = (version: string): string => `${VERSION_PREFIX}${version}`;

export const isVariableVersion = (secretName: string): boolean => secretName.startsWith(VERSION_PREFIX);

const storedSetSchema = z.object({
  format: z.literal(1),
  key: z.base64(),
  variables: z.array(z.object({ name: z.string(), value: z.string(), file: z.string() })),
});

/** Parses the decrypted value of a version. Errors: `invalid`, which quotes nothing. */
export function parseVariableSet(app: string, value: Buffer): VariableSet {
  const set = readJson(value.toString(), storedSetSchema);
  if (set) return set;
  throw new CoveyError('invalid', `The stored variables of ${app} have an unknown format.`, {
    hint: 'Upgrade this node to the version of the other nodes.',
  });
}

export const missingVersionError = (app: string): CoveyError =>
  new CoveyError('not-found', `The stored variables of this release of ${app} are missing in Consul.`, {
    hint: 'Restore them with `covey backup restore --consul`, or roll back to another release.',
  });

export interface AppVariables {
  /**
   * Stores the changed variables as a new version, and removes the versions that nothing needs.
   * Returns `current` if nothing changes, and undefined if no variables remain.
   * Errors: as `changeVariables`, and `not-found` if the current version is missing.
   */
  change(
    holder: SecretHolder,
    current: VariablesReference | undefined,
    changes: RequestedVariableChanges | null | undefined,
    by: string,
    signal: AbortSignal,
    /** Is applied after `changes`. */
    edit?: (variables: readonly AppVariable[]) => Promise<readonly AppVariable[]>,
  ): Promise<VariablesReference | undefined>;
  /** Returns the variables of a version with their values. Errors: `not-found`. */
  values(
    holder: SecretHolder,
    version: VariablesReference | undefined,
    signal: AbortSignal,
  ): Promise<readonly AppVariable[]>;
  /** Returns whether `change` would return `current`. It stores nothing. Errors: as `change`. */
  isUnchanged(
    holder: SecretHolder,
    current: VariablesReference | undefined,
    changes: RequestedVariableChanges,
    signal: AbortSignal,
  ): Promise<boolean>;
  /** Returns the names in `values` for which a version has only other values. Errors: `not-found`. */
  findDiffering(
    holder: SecretHolder,
    current: VariablesReference,
    values: RequestedVariableChanges['set'],
    signal: AbortSignal,
  ): Promise<string[]>;
  /** Returns the names of the variables that differ between two versions. Errors: `not-found`. */
  compare(
    holder: SecretHolder,
    current: VariablesReference | undefined,
    next: VariablesReference | undefined,
    signal: AbortSignal,
  ): Promise<{ name: string; change: 'added' | 'removed' | 'changed' }[]>;
  /**
   * Stores the first variables of a preview: the values that its original has for previews. Returns
   * undefined if it has none. Errors: as `change`.
   */
  copyForPreview(
    original: SecretHolder,
    current: VariablesReference | undefined,
    preview: SecretHolder,
    by: string,
    signal: AbortSignal,
  ): Promise<VariablesReference | undefined>;
}

/**
 * An operation uses a version before its journal names it: while it fetches and plans, or restores
 * a backup. Unreferenced versions therefore stay for a while, but only the newest few.
 */
const UNREFERENCED_GRACE_MS = 60 * MINUTE_MS;
const MAX_UNREFERENCED_VERSIONS = 8;

const GENERATED_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
const GENERATED_LENGTH = 32;

const randomValue = (): string =>
  Array.from(
    { length: GENERATED_LENGTH },
    () => GENERATED_ALPHABET[randomInt(GENERATED_ALPHABET.length)],
  ).join('');

export function createAppVariables(deps: {
  kv: Pick<Kv, 'get'>;
  vault: Pick<Vault, 'list' | 'find' | 'open' | 'set' | 'remove'>;
}): AppVariables {
  const { kv, vault } = deps;

  async function read(holder: SecretHolder, version: string, signal: AbortSignal): Promise<VariableSet> {
    const id = { ...holder, name: secretNameOfVersion(version) };
    const stored = await vault.find(id, signal);
    if (stored === undefined) throw missingVersionError(holder.app);
    return parseVariableSet(holder.app, await vault.open(id, stored, signal));
  }

  async function removeUnreferenced(holder: SecretHolder, current: string | undefined, signal: AbortSignal) {
    const versions = [...(await vault.list(holder, signal))].filter(([name]) => isVariableVersion(name));
    if (versions.length === 0) return;
    // The journal is read first, because a commit moves a version from there into the others. The
    // texts are searched, so that a value that this peer cannot parse still protects its versions.
    const texts = [current ?? ''];
    for (const prefix of [JOURNAL_PREFIX, APP_PREFIX, RELEASES_PREFIX, LAST_KNOWN_PREFIX])
      texts.push((await kv.get(`${prefix}${holder.app}`, { signal, consistent: true }))?.value ?? '');
    const unreferenced = versions
      .filter(([name]) => !texts.some((text) => text.includes(name.slice(VERSION_PREFIX.length))))
      .sort(([, one], [, other]) => other.changed - one.changed);
    for (const [index, [name, { changed }]] of unreferenced.entries())
      if (index >= MAX_UNREFERENCED_VERSIONS || Date.now() - changed > UNREFERENCED_GRACE_MS)
        await vault.remove({ ...holder, name }, signal);
  }

  const change: AppVariables['change'] = async (holder, current, changes, by, signal, edit) => {
    const before = current && changes ? await read(holder, current.version, signal) : undefined;
    const changed = changes && changeVariables(before?.variables ?? [], changes, randomValue);
    const variables = changed && edit ? await edit(changed) : changed;
    await removeUnreferenced(holder, current?.version, signal);
    if (!variables || isDeepStrictEqual(variables, before?.variables)) return current;
    if (variables.length === 0) return undefined;
    const version = randomBytes(12).toString('hex');
    // With the same key, an unchanged file keeps its name, and its container keeps running.
    const key = before?.key ?? randomBytes(32).toString('base64');
    const value = Buffer.from(JSON.stringify({ format: 1, key, variables }));
    await vault.set({ ...holder, name: secretNameOfVersion(version) }, value, by, signal);
    return { version, names: variables.map(({ name, file }) => ({ name, file })) };
  };

  const values: AppVariables['values'] = async (holder, reference, signal) =>
    reference ? (await read(holder, reference.version, signal)).variables : [];

  return {
    change,
    values,
    async isUnchanged(holder, current, changes, signal) {
      const before = await values(holder, current, signal);
      return isDeepStrictEqual(changeVariables(before, changes, randomValue), before);
    },
    async findDiffering(holder, current, given, signal) {
      const { variables } = await read(holder, current.version, signal);
      const stored = Map.groupBy(
        variables.filter(({ value }) => value !== ''),
        ({ name }) => name,
      );
      const differing = given.filter(({ name, value }) => {
        const text = Buffer.from(value).toString();
        return text !== '' && stored.get(name)?.every((each) => each.value !== text);
      });
      return [...new Set(differing.map(({ name }) => name))];
    },
    async compare(holder, current, next, signal) {
      if (current?.version === next?.version) return [];
      // A name can occur in several env files, in any order.
      const byName = async (reference: VariablesReference | undefined) => {
        const variables = await values(holder, reference, signal);
        return Map.groupBy(
          variables.toSorted((a, b) => a.file.localeCompare(b.file)),
          ({ name }) => name,
        );
      };
      const [before, after] = [await byName(current), await byName(next)];
      return [...new Set([...before.keys(), ...after.keys()])]
        .filter((name) => !isDeepStrictEqual(before.get(name), after.get(name)))
        .sort()
        .map((name) => ({
          name,
          change: before.has(name) ? (after.has(name) ? 'changed' : 'removed') : 'added',
        }));
    },
    async copyForPreview(original, current, preview, by, signal) {
      if (!current?.names.some(({ name }) => isPreviewVariable(name))) return undefined;
      const { variables } = await read(original, current.version, signal);
      return change(preview, undefined, previewVariableChanges(variables), by, signal);
    },
  };
}
