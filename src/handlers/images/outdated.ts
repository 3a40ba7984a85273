import { projectOf } from '../../app/identity.ts';
import type { ImageOrigins } from '../../app/origins.ts';
import { deployDirectory } from '../../app/record.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { declaredImagesOf } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Engine } from '../../docker/engine.ts';
import { isDigestReference, repositoryDigestsOf, retainedImageId } from '../../docker/images/image-name.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import { sleep } from '../../lib/sleep.ts';
import type { GetNewestDigest } from './digest-cache.ts';
import type { CheckLocalImages } from './outdated-handlers.ts';
import type { IsSameImage } from './same-image.ts';

/** A service's image or base image, and the digests under which this node may have it. */
interface UsedImage {
  service: string;
  image: string;
  base: boolean;
  digests: readonly string[];
  /** The architectures whose manifests affect the service. */
  architectures: readonly string[];
}

const NOT_RECORDED_MESSAGE = 'the running version is not recorded until the next deploy';
const NO_RESPONSE_MESSAGE = 'the registry has not responded yet';

/**
 * Returns a function that compares the images of an app whose master this node is with the newest
 * ones in their registries.
 */
export function createOutdatedCheck(deps: {
  node: string;
  view: () => ClusterView | undefined;
  kv: Pick<Kv, 'get'>;
  engine: Pick<Engine, 'image'>;
  deployRoot: string;
  newest: GetNewestDigest;
  /** If omitted, any different digest is treated as a newer image. */
  isSameImage?: IsSameImage | undefined;
}): CheckLocalImages {
  const { node, view, kv, engine, deployRoot, newest, isSameImage } = deps;

  /**
   * Lists the images by the digests that the release recorded, because a tag may refer to another
   * image by now.
   */
  async function listUsedImages(
    app: string,
    onlyPulled: boolean,
    signal: AbortSignal,
  ): Promise<{ used: UsedImage[]; tenant?: string }> {
    const record = recordOf(view(), app);
    if (record?.master !== node) return { used: [] };
    const model = await readPinnedModel(deployDirectory(deployRoot, app, record));
    const releases = model ? await loadReleases(kv, app, signal) : [];
    const current = releases.find((each) => each.record.deploy_id === record.deploy_id);
    const origins: ImageOrigins = current?.images.origins ?? {};
    const used: UsedImage[] = [];
    for (const [service, { name, isBuilt, pinned: sealed, pullPolicy }] of Object.entries(
      model ? declaredImagesOf(model, projectOf(app)) : {},
    )) {
      const id = retainedImageId(sealed ?? '');
      if (id === undefined) continue; // The service is in an inactive profile, or its image is never pulled.
      const recorded = Object.entries(origins[id] ?? {}).filter(([, digest]) => digest !== '');
      const local = await engine.image(id, { signal });
      const architectures = [local?.architecture ?? NODE_ARCHITECTURE];
      if (isBuilt) {
        // A build for another platform can have stages that run natively.
        architectures.push(NODE_ARCHITECTURE);
        const all = Object.entries(origins[id] ?? { '': '' });
        used.push(
          ...all.map(([image, digest]) => ({
            service,
            image,
            base: true,
            digests: digest ? [digest] : [],
            architectures,
          })),
        );
      } else if (!onlyPulled || pullPolicy !== 'never') {
        const localDigests = repositoryDigestsOf(name, local?.digests);
        used.push({
          service,
          image: name,
          base: false,
          digests: [...recorded.map(([, digest]) => digest), ...localDigests],
          architectures,
        });
      }
    }
    return { used, ...(record.owner && { tenant: record.owner }) };
  }

  return async ({ app, now, withinMs, onlyPulled = false }, signal) => {
    const { used, tenant } = await listUsedImages(app, onlyPulled, signal);
    const finished = new AbortController();
    const timeout = sleep(withinMs, AbortSignal.any([signal, finished.signal])).then(() => undefined);
    const compare = async ({ digests, architectures, ...fields }: UsedImage): Promise<AppImage> => {
      const { image } = fields;
      const row = { app, ...fields, running: digests[0] ?? '', newest: '' };
      if (image === '') return { ...row, error: NOT_RECORDED_MESSAGE };
      if (isDigestReference(image)) {
        const digest = image.slice(image.indexOf('@') + 1);
        return { ...row, running: digest, newest: digest, pinned: true };
      }
      const result = await Promise.race([newest(image, { tenant, now }), timeout]);
      if (result === undefined) return { ...row, error: NO_RESPONSE_MESSAGE };
      const { digest, error, at: askedAt } = result;
      const isSame = digests.includes(digest);
      const hasChanged = digest !== '' && digests.length > 0 && !isSame;
      const comparison = { image, digests: [row.running, digest], architectures, tenant } as const;
      const isSameOnPlatform = hasChanged && (await Promise.race([isSameImage?.(comparison), timeout]));
      return {
        ...row,
        newest: digest,
        askedAt,
        running: isSame ? digest : row.running,
        outdated: hasChanged && !isSameOnPlatform,
        error: error || (digests.length === 0 ? NOT_RECORDED_MESSAGE : ''),
      };
    };
    try {
      return await Promise.all(used.map(compare));
    } finally {
      finished.abort();
    }
  };
}
