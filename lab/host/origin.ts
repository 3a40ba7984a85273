// Whether an image with a public name is the official one or a stand-in that the lab built.
import { CoveyError } from '../../src/lib/errors.ts';
import { capture } from '../run.ts';
import { type LocalImage, localImage } from './build.ts';

const PULL_TIMEOUT_MS = 600_000;

/** The label decides first, because the containerd image store also gives built images a digest. */
const isOfficial = (image: LocalImage | undefined): image is LocalImage & { registryDigest: string } =>
  image?.recipe === undefined && image?.registryDigest !== undefined;

/** Returns the origin of an image with a public name, for the lab's log. */
export function describeOrigin(image: LocalImage | undefined): string {
  if (isOfficial(image)) return `official (${image.registryDigest})`;
  return image?.recipe === undefined ? 'unknown origin (no registry digest)' : 'stand-in, built by the lab';
}

/**
 * Returns the official image with this tag. Pulls it if the local image is missing or has another
 * origin. Throws `failed` if that does not provide it.
 */
export async function requireOfficial(tag: string, signal?: AbortSignal): Promise<LocalImage> {
  const cached = await localImage(tag);
  if (isOfficial(cached)) return cached;
  const { stderr } = await capture(['docker', 'pull', '--quiet', tag], {
    timeout: PULL_TIMEOUT_MS,
    ...(signal && { signal }),
  });
  const pulled = await localImage(tag);
  if (isOfficial(pulled)) return pulled;
  const local = pulled ? `\nLocal image: ${describeOrigin(pulled)}.` : '';
  throw new CoveyError('failed', `Cannot pull the official image ${tag}: ${stderr.trim()}${local}`, {
    hint: 'Check the connection to Docker Hub, and run `docker login` if its pull limit is reached. To use stand-ins, unset COVEY_LAB_IMAGES and COVEY_LAB_UBUNTU.',
  });
}
