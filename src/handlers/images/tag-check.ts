import { parseImageReference } from '../../docker/images/image-name.ts';
import { findNewerTags, isVersionTag } from '../../docker/images/newer-tags.ts';
import type { ListTags } from '../../docker/images/registry-api/tags.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import { sleep, yieldToEventLoop } from '../../lib/sleep.ts';
import type { CheckLocalImages } from './outdated-handlers.ts';
import { createRegistryCache } from './registry-cache.ts';

type TagFields = Pick<AppImage, 'newerTags' | 'tagsError'>;

const NO_RESPONSE_MESSAGE = 'The registry has not listed the tags yet. Check again in a minute.';

/**
 * Extends a check of digests with the images' newer tags. Listings have their own cache and queue,
 * so that an update never waits for one.
 */
export function withNewerTags(
  checkDigests: CheckLocalImages,
  deps: { listTags: ListTags; tenantOf: (app: string) => string | undefined; signal: AbortSignal },
): CheckLocalImages {
  /** Only the matches are cached, because a repository can have megabytes of tags. */
  async function queryTags(image: string, tenant: string | undefined): Promise<TagFields> {
    const reference = parseImageReference(image);
    if (reference === undefined) return {};
    const { tags, isComplete } = await deps.listTags(reference, tenant, deps.signal);
    return {
      newerTags: findNewerTags(reference, tags).map((each) => ({
        ...each,
        image: `${reference.name}:${each.tag}`,
      })),
      tagsError: isComplete ? '' : `The repository is too large, so only ${tags.length} tags were compared.`,
    };
  }
  const cached = createRegistryCache(queryTags, deps.signal);

  return async (request, signal) => {
    const tenant = deps.tenantOf(request.app);
    const finished = new AbortController();
    const timeout = sleep(request.withinMs, AbortSignal.any([signal, finished.signal]));
    const addTags = async (row: AppImage): Promise<AppImage> => {
      const { image = '' } = row;
      if (!isVersionTag(parseImageReference(image)?.tag ?? '')) return row;
      const pending = cached(image, { tenant, now: false });
      // If the digests have used up the time, a cached result must still win the race.
      const result = await Promise.race([pending, timeout.then(yieldToEventLoop).then(() => undefined)]);
      return { ...row, ...(result?.value ?? { tagsError: result?.error ?? NO_RESPONSE_MESSAGE }) };
    };
    try {
      return await Promise.all((await checkDigests(request, signal)).map(addTags));
    } finally {
      finished.abort();
    }
  };
}
