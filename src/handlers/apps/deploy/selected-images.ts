import type { ImageSelection } from '../../../engine/actions/images.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { PlacedDeploy } from './stages.ts';

const IMAGE_DIGEST = /^([^@\s]{1,500})@(sha256:[0-9a-f]{64})$/;
const MAX_IMAGE_DIGESTS = 200;

/**
 * Parses the `image_digests` of a request into name -> digest. Returns undefined if there are none.
 * @throws CoveyError `invalid`
 */
export function parseImageDigests(
  references: readonly string[] | undefined,
  isUpdate: boolean,
): ReadonlyMap<string, string> | undefined {
  if (!references?.length) return undefined;
  if (!isUpdate)
    throw new CoveyError(
      'invalid',
      '`image_digests` needs `newest_images`, `same_commit` and no other change.',
    );
  if (references.length > MAX_IMAGE_DIGESTS)
    throw new CoveyError('invalid', `\`image_digests\` can have at most ${MAX_IMAGE_DIGESTS} entries.`);
  return new Map(
    references.map((reference) => {
      const [, name, digest] = IMAGE_DIGEST.exec(reference) ?? [];
      if (name && digest) return [name, digest];
      throw new CoveyError(
        'invalid',
        `${JSON.stringify(reference.slice(0, 100))} is not a valid NAME@DIGEST.`,
      );
    }),
  );
}

/**
 * Returns the images of an update to given digests, or undefined for any other deploy. A service that
 * uses none of them keeps its image, and one that is built again keeps its other base images.
 */
export function imageSelectionOf({
  spec: { imageDigests },
  old,
  releases,
}: Pick<PlacedDeploy, 'spec' | 'old' | 'releases'>): ImageSelection | undefined {
  if (imageDigests === undefined) return undefined;
  const running = releases.find(({ record }) => record.deploy_id === old?.deploy_id)?.images;
  if (!running?.services)
    throw new CoveyError('refused', 'The running release does not record the image of each service.', {
      hint: 'Deploy the app once, which records them.',
    });
  const selection: ImageSelection = { digests: {}, kept: {} };
  for (const [service, id] of Object.entries(running.services)) {
    // An image that was on the node before its first deploy has no origin.
    const names = Object.keys(running.ids).filter((name) => running.ids[name] === id);
    const origins = { ...Object.fromEntries(names.map((name) => [name, ''])), ...running.origins?.[id] };
    if (!Object.keys(origins).some((name) => imageDigests.has(name))) {
      selection.kept[service] = id;
      continue;
    }
    for (const [name, current] of Object.entries(origins)) {
      const digest = imageDigests.get(name) ?? current;
      if (digest && !name.includes('@')) selection.digests[name] = digest;
    }
  }
  return selection;
}
