import { type AppRecord, parseDeployDate } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { Vault } from './vault/vault.ts';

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
  const { swap, host, variables = [] } = release;
  const requested = [...(host?.external ?? []).filter(({ kind }) => kind === 'secret'), ...variables];
  if (!swap || swap.kept.length === 0 || requested.length === 0 || old === undefined) return release;
  const stored = await vault.list({ app, owner: old.owner }, signal);
  const lastDeployAt = parseDeployDate(old.deploy_date) ?? 0;
  const isNew = ({ name }: { name: string }) => (stored.get(name)?.changed ?? 0) >= lastDeployAt;
  const affectedServices = requested.filter(isNew).flatMap(({ services }) => services);
  const changed = new Set([
    ...swap.changed,
    ...swap.kept.filter((service) => affectedServices.includes(service)),
  ]);
  return { ...release, swap: { ...swap, changed: [...changed] } };
}
