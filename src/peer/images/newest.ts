import type { ComposeSettings } from '../../docker/compose/compose.ts';
import { shortName } from '../../docker/images/image-name.ts';
import { createManifestReader } from '../../docker/images/manifests.ts';
import type { Registry } from '../../docker/images/registry.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { keyedLock } from '../../volumes/keyed-lock.ts';
import { createImageComparison } from './same-image.ts';

/** What a registry has said of an image, or why it has not. */
interface Answer {
  digest: string;
  error: string;
  /** Unix milliseconds. */
  at: number;
}

/** How long an answer counts, and a failure, in milliseconds: registries count who asks often. */
const TIMES = { answer: 4 * 60 * 60_000, failure: 15 * 60_000 };

/** `now`: an answer from before does not do. */
export type Newest = (image: string, about: { tenant: string | undefined; now: boolean }) => Promise<Answer>;

/**
 * Remembers what registries have said. Each is asked for one image after the other, and for who
 * does not wait for the answer too, until the signal.
 */
export function createNewest(digestOf: Registry['digest'], signal: AbortSignal, times = TIMES): Newest {
  const answers = new Map<string, Answer>();
  const asking = new Map<string, Promise<Answer>>();
  const inTurn = keyedLock();
  const isGood = ({ at, error }: Answer) => {
    const age = Date.now() - at;
    // A clock that was set back must not put it off.
    return age >= 0 && age < (error === '' ? times.answer : times.failure);
  };

  async function look(image: string, tenant: string | undefined): Promise<Answer> {
    try {
      const digest = await inTurn(registryOf(image), () => digestOf(image, tenant, { signal }), signal);
      return { digest, error: '', at: Date.now() };
    } catch (thrown) {
      return { digest: '', error: asCoveyError(thrown).message, at: Date.now() };
    }
  }

  return async (image, { tenant, now }) => {
    const key = `${tenant ?? ''} ${image}`;
    const known = answers.get(key);
    if (known && !now && isGood(known)) return known;
    const begun = asking.get(key);
    if (begun) return begun;
    const answer = look(image, tenant);
    asking.set(key, answer);
    const found = await answer;
    asking.delete(key);
    for (const [other, each] of answers) if (!isGood(each)) answers.delete(other);
    answers.set(key, found);
    return found;
  };
}

/** Returns the cached registry queries that `outdatedOn` needs. */
export function createImageChecks(
  registry: Pick<Registry, 'digest'>,
  settings: ComposeSettings,
  logger: Logger,
  signal: AbortSignal,
) {
  return {
    newest: createNewest(registry.digest, signal),
    isSameImage: createImageComparison({ read: createManifestReader(settings), logger, signal }),
  };
}

/** Docker takes what stands before the first slash for a host where it looks like one. */
function registryOf(image: string): string {
  const [first = '', ...rest] = shortName(image).split('/');
  return rest.length > 0 && /[.:]|^localhost$/.test(first) ? first : 'docker.io';
}
