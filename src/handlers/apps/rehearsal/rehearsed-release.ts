import { deployTokenError } from '../../../access/deploy-token.ts';
import { parseKeyValue, REHEARSAL_PREFIX } from '../../../app/keys.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { type RehearsedRelease, rehearsedReleaseSchema } from '../../../app/rehearsal.ts';
import { appNotFoundError } from '../../../cluster/records.ts';
import type { Kv, KvEntry } from '../../../consul/kv.ts';
import { updateKey } from '../../../consul/update-key.ts';
import type { OperationRequest } from '../../../engine/operations/request.ts';
import { CoveyError, unlessInvalid } from '../../../lib/errors.ts';
import type { ResolveSpec } from '../deploy/stages.ts';

/**
 * Returns the release that has passed the rehearsal with this ID.
 * @throws CoveyError `conflict` if the app has had another rehearsal or deploy since then
 */
export async function loadRehearsedRelease(
  kv: Pick<Kv, 'get'>,
  { name, record }: NamedRecord,
  id: string,
  signal: AbortSignal,
): Promise<RehearsedRelease> {
  const entry = await kv.get(`${REHEARSAL_PREFIX}${name}`, { signal, consistent: true });
  const found =
    entry && unlessInvalid(() => parseKeyValue(entry.key, entry.value, rehearsedReleaseSchema, ''));
  if (found?.id === id && found.replaces === (record.deploy_id ?? '')) return found;
  throw new CoveyError('conflict', `${name} has been deployed or rehearsed again since that rehearsal.`, {
    hint: 'Nothing was changed. Rehearse the release again.',
  });
}

/** Returns `resolveSpec` with the commit, the settings and the images of the request's rehearsal, if it names one. */
export function withRehearsedRelease(
  kv: Pick<Kv, 'get'>,
  { rehearsalId: id }: { rehearsalId: string },
  { app, by, deployScope, signal }: Pick<OperationRequest, 'app' | 'by' | 'deployScope' | 'signal'>,
  resolveSpec: ResolveSpec,
): ResolveSpec {
  if (!id) return resolveSpec;
  return async (state) => {
    if (!state.existing) throw appNotFoundError(app);
    const release = await loadRehearsedRelease(kv, state.existing, id, signal);
    // Another user's release may have settings that the token could not choose.
    if (deployScope && release.by !== by) throw deployTokenError(app, "deploy another user's rehearsal");
    const { commit, settings, images } = release;
    return { ...(await resolveSpec(state)), commit, settings, images, hasTestedImages: true };
  };
}

/** Invalidates the app's earlier rehearsal, whose images this one removes. Call it under the app's lock. */
export async function recordStartedRehearsal(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  id: string,
  signal: AbortSignal,
): Promise<void> {
  await updateKey(kv, `${REHEARSAL_PREFIX}${app}`, () => startedValue(id), { signal });
}

/** Stores the release, unless the app has been destroyed or another rehearsal has started meanwhile. */
export async function recordPassedRehearsal(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  release: RehearsedRelease,
  signal: AbortSignal,
): Promise<void> {
  const update = (entry: KvEntry | undefined) =>
    entry?.value === startedValue(release.id) ? JSON.stringify(release) : undefined;
  await updateKey(kv, `${REHEARSAL_PREFIX}${app}`, update, { signal });
}

const startedValue = (id: string): string => JSON.stringify({ id });
