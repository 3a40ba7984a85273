import type { RenamedSecretHolders, SecretRenaming } from '../../../engine/actions/rename-secrets.ts';
import { isVariableVersion, type Vault } from '../../secrets/index.ts';

type RenameVault = Pick<Vault, 'list' | 'find' | 'open' | 'set' | 'remove'>;

async function listBoth(vault: RenameVault, { from, to, owner }: RenamedSecretHolders, signal: AbortSignal) {
  const originals = await vault.list({ app: from, owner }, signal);
  return { originals, existing: await vault.list({ app: to, owner }, signal) };
}

/** The app's name is authenticated with each value, so a secret is decrypted and encrypted again. */
export function createSecretRenaming(vault: RenameVault): SecretRenaming {
  /** Returns the names of the originals. A copy keeps the time and the author of its original. */
  async function copy(holders: RenamedSecretHolders, signal: AbortSignal): Promise<string[]> {
    const { from, to, owner } = holders;
    const { originals, existing } = await listBoth(vault, holders, signal);
    for (const [name, { changed }] of originals) {
      if ((existing.get(name)?.changed ?? -1) >= changed) continue;
      const original = { app: from, owner, name };
      const stored = await vault.find(original, signal);
      if (stored === undefined) continue;
      const value = await vault.open(original, stored, signal);
      await vault.set({ app: to, owner, name }, value, stored.by, signal, stored.changed);
    }
    return [...originals.keys()];
  }

  return {
    copy: async (holders, signal) => void (await copy(holders, signal)),
    removeCopies: async (holders, signal) => {
      const { originals, existing } = await listBoth(vault, holders, signal);
      for (const name of existing.keys())
        if (originals.has(name)) await vault.remove({ app: holders.to, owner: holders.owner, name }, signal);
    },
    move: async (holders, signal) => {
      for (const name of await copy(holders, signal))
        await vault.remove({ app: holders.from, owner: holders.owner, name }, signal);
    },
  };
}

/**
 * Returns the secrets that the new name has already, except for the copies of an interrupted rename.
 * Versions of variables have unique names, so they never take the place of the app's own.
 */
export async function findSecretsUnderNewName(
  vault: RenameVault,
  holders: RenamedSecretHolders,
  signal: AbortSignal,
): Promise<string[]> {
  const { originals, existing } = await listBoth(vault, holders, signal);
  return [...existing]
    .filter(([name, { changed }]) => !isVariableVersion(name) && originals.get(name)?.changed !== changed)
    .map(([name]) => name);
}
