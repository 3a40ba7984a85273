import { parseKeyValue, REHEARSAL_PREFIX } from '../../../app/keys.ts';
import type { NamedRecord } from '../../../app/record.ts';
import { type RehearsedRelease, rehearsedReleaseSchema } from '../../../app/rehearsal.ts';
import type { Kv } from '../../../consul/kv.ts';
import { CoveyError, unlessInvalid } from '../../../lib/errors.ts';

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
