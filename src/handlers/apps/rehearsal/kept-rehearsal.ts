// A kept rehearsal is an offline preview that runs a rehearsed release with the app's real variables
// and secrets. It never runs anything else.
import { keptCopyTitleOf } from '../../../app/preview.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import { isSameSettings } from '../../../app/settings/settings.ts';
import { findApp, loadRecord } from '../../../cluster/records.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Vault } from '../../secrets/index.ts';
import type { DeployDeps, ReleaseSpec, RequestedDeploy } from '../deploy/stages.ts';
import { createSecretRenaming } from '../rename/secrets.ts';
import { loadRehearsedRelease } from './rehearsed-release.ts';

/**
 * Returns the release of a new kept rehearsal.
 * Errors: those of `loadRehearsedRelease`
 */
export async function releaseToKeep(
  { kv }: DeployDeps,
  original: NamedRecord,
  id: string,
  signal: AbortSignal,
): Promise<Partial<ReleaseSpec>> {
  const { commit, settings, images } = await loadRehearsedRelease(kv, original, id, signal);
  return { commit, settings, images, hasTestedImages: true, update: false, newest: false };
}

/**
 * Returns the spec with the running commit if the app is a kept rehearsal, and otherwise unchanged.
 * @throws CoveyError `refused` if the spec would change what a kept rehearsal runs
 */
export function withKeptRelease(spec: ReleaseSpec, existing: NamedRecord | undefined): ReleaseSpec {
  if (!existing?.record.trial?.rehearsal) return spec;
  const { commit = '', settings, trial } = existing.record;
  const hasOtherSettings = spec.settings !== undefined && !isSameSettings(spec.settings, settings);
  const hasOtherCode = ![commit, ''].includes(spec.commit) || spec.newest || spec.update;
  if (!spec.preview && !hasOtherSettings && !hasOtherCode) return { ...spec, commit };
  throw new CoveyError(
    'refused',
    `${existing.name} is ${keptCopyTitleOf(trial)}, so its release cannot change.`,
    {
      hint: trial.moment
        ? `To open another time, run \`covey app open ${trial.of} --at TIME\`.`
        : `To replace it, rehearse another release of ${trial.of} with \`--rehearse --keep\`.`,
    },
  );
}

/** Runs a deploy. A new kept rehearsal first gets its original's secrets, which include the variables. */
export async function withOriginalSecrets(
  { kv, vault, timeouts }: DeployDeps,
  { operation, spec, existing, records }: RequestedDeploy,
  deploy: () => Promise<void>,
): Promise<void> {
  const { preview } = spec;
  if (existing || !preview?.rehearsal || spec.hasOwnSecrets) return await deploy();
  const original = findApp(records, preview.of);
  const { app, signal } = operation;
  const owner = original.record.owner ?? undefined;
  try {
    await removeSecretsOf(vault, { app, owner, signal });
    await createSecretRenaming(vault).copy({ from: original.name, to: app, owner }, signal);
    await deploy();
  } finally {
    // The operation's own signal may have aborted.
    const deadline = AbortSignal.timeout(timeouts.undo);
    if (!(await loadRecord(kv, app, deadline)))
      await removeSecretsOf(vault, { app, owner, signal: deadline });
  }
}

export async function removeSecretsOf(
  vault: Pick<Vault, 'list' | 'remove'>,
  { signal, ...holder }: Pick<AppOperation, 'app' | 'signal'> & Pick<AppRecord, 'owner'>,
): Promise<void> {
  for (const name of (await vault.list(holder, signal)).keys())
    await vault.remove({ ...holder, name }, signal);
}
