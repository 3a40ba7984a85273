import { type AppRecord, parseDeployDate } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { Vault } from './vault/vault.ts';

interface SecretChanges {
  /** The secrets that were set since the last deploy, with the services that use them. */
  changed: { name: string; services: string[] }[];
  /** The names that the release uses, and for which no secret is stored. */
  unset: string[];
}

/** Compares the secrets that a release uses with the vault. */
export async function findSecretChanges(
  vault: Pick<Vault, 'list'>,
  { host, variables = [] }: Release,
  { app, old }: { app: string; old: AppRecord },
  signal: AbortSignal,
): Promise<SecretChanges> {
  const requested = [...host.external.filter(({ kind }) => kind === 'secret'), ...variables];
  if (requested.length === 0) return { changed: [], unset: [] };
  const stored = await vault.list({ app, owner: old.owner }, signal);
  const lastDeployAt = parseDeployDate(old.deploy_date) ?? 0;
  return {
    changed: requested.filter(({ name }) => (stored.get(name)?.changed ?? 0) >= lastDeployAt),
    unset: requested.flatMap(({ name }) => (stored.has(name) ? [] : [name])),
  };
}

/**
 * Adjusts a start-first release. A service that would keep running is marked as changed if one of
 * its secrets was set since the last deploy, because it would otherwise not receive the new value.
 */
export async function withChangedSecrets(
  vault: Pick<Vault, 'list'>,
  release: Release,
  { app, old }: { app: string; old: AppRecord | undefined },
  signal: AbortSignal,
): Promise<Release> {
  const { swap } = release;
  if (!swap || swap.kept.length === 0 || old === undefined) return release;
  const secrets = await findSecretChanges(vault, release, { app, old }, signal);
  const affectedServices = secrets.changed.flatMap(({ services }) => services);
  const changed = new Set([
    ...swap.changed,
    ...swap.kept.filter((service) => affectedServices.includes(service)),
  ]);
  return { ...release, swap: { ...swap, changed: [...changed] } };
}
