import { createHash } from 'node:crypto';
import { CoveyError } from '../../lib/errors.ts';

/** Splits `host:5000/a/b:1` for Docker's API. Errors: `invalid` for a name by digest. */
export function splitImageName(name: string): { repo: string; tag: string } {
  if (name.includes('@'))
    throw new CoveyError('invalid', `Cannot use ${name} as an image tag, because it contains a digest.`);
  const colon = name.lastIndexOf(':');
  // A colon before the last slash is a registry's port.
  if (colon <= name.lastIndexOf('/')) return { repo: name, tag: 'latest' };
  return { repo: name.slice(0, colon), tag: name.slice(colon + 1) };
}

export const DOCKER_HUB_HOST = 'registry-1.docker.io';

/** Returns the host that serves the API of a registry. */
export const registryApiHost = (host: string): string =>
  ['docker.io', 'index.docker.io'].includes(host) ? DOCKER_HUB_HOST : host;

const IMAGE_REFERENCE =
  /^(?<name>(?:[\w[][\w.:\]-]*\/)?\w[\w.-]*(?:\/\w[\w.-]*)*)(?::(?<tag>\w[\w.-]*))?(?:@(?<digest>sha256:[0-9a-f]{64}))?$/;

interface ImageReference {
  /** The reference as it is written, without its tag and digest. */
  name: string;
  host: string;
  /** The repository's path in the registry's API. */
  repository: string;
  tag: string;
  digest: string | undefined;
}

/** Splits `NAME[:TAG][@DIGEST]` by Docker's rules. Returns undefined for any other form. */
export function parseImageReference(image: string): ImageReference | undefined {
  const { name, tag = 'latest', digest } = IMAGE_REFERENCE.exec(image)?.groups ?? {};
  if (name === undefined) return undefined;
  const [first = '', ...rest] = name.split('/');
  const hasHost = rest.length > 0 && /[.:A-Z]|^localhost$/.test(first);
  const host = hasHost ? registryApiHost(first) : DOCKER_HUB_HOST;
  const path = hasHost ? rest.join('/') : name;
  const repository = host === DOCKER_HUB_HOST && !path.includes('/') ? `library/${path}` : path;
  return { name, host, repository, tag, digest };
}

/** Returns the name that compose gives a service's built image if the repository specifies none. */
export function builtImageName(project: string, service: string): string {
  return `${project}-${service}`;
}

/** The prefix of the tags by which nodes retain the images of releases. No registry has them. */
export const RETAINED_IMAGE_PREFIX = 'covey-kept/';

export function retainedImageRepository(project: string): string {
  return `${RETAINED_IMAGE_PREFIX}${project}`;
}

/**
 * Returns the tag by which a release refers to an image. The tag contains the image's ID on the
 * node that created it, and is the same on every node.
 */
export function retainedImageName(project: string, id: string): string {
  return `${retainedImageRepository(project)}:${id.replace(/^sha256:/, '')}`;
}

/** Returns the image ID in a tag from `retainedImageName`, or undefined for any other name. */
export function retainedImageId(name: string): string | undefined {
  const id = /^covey-kept\/[^/:]+:([0-9a-f]{64})$/.exec(name)?.[1];
  return id && `sha256:${id}`;
}

/** Accepts only tags by which nodes retain the images of releases. Errors: `invalid`. */
export function assertRetainedImageName(name: string): void {
  if (/^covey-kept\/[a-z0-9]+([._-]+[a-z0-9]+)*:[0-9a-f]{64}$/.test(name)) return;
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(name)} is not a valid name for an image transfer between nodes.`,
    {
      hint: 'Use a name of the form covey-kept/PROJECT:ID.',
    },
  );
}

/** The prefix of the tags of images that an import has sent. No tenant may use it in a compose file. */
export const IMPORTED_IMAGE_PREFIX = 'covey-import/';

const shortDigest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 24);

/** Returns the pattern of the repositories with a tenant's imported images. */
export const importedImagePattern = (owner: string): string =>
  `${IMPORTED_IMAGE_PREFIX}${shortDigest(owner)}-*`;

/**
 * Returns the repository of an app's imported images. It depends on the owner too, because the app
 * may not exist yet, so that two owners can send images for the same name.
 * @param owner the tenant, or empty
 */
export const importedImageRepository = (app: string, owner: string): string =>
  importedImagePattern(owner).replace('*', shortDigest(app));

/** Returns the tag of an imported image. `sourceId` is its ID on the old host, which may differ here. */
export const importedImageName = (app: string, owner: string, sourceId: string): string =>
  `${importedImageRepository(app, owner)}:${sourceId.replace(/^sha256:/, '')}`;

export const isImageId = (text: string): boolean => /^sha256:[0-9a-f]{64}$/.test(text);

/** Returns the usual short form of a name: `node:24` for `docker.io/library/node:24`. */
export const shortImageName = (name: string): string =>
  name.replace(/^(index\.)?docker\.io\/(library\/)?/, '');

/** Whether the name contains a digest, and so refers to the same image even if its tag moves. */
export const isDigestReference = (name: string): boolean => name.includes('@');

/**
 * Returns the digests in `repoDigests` that belong to the repository of `name`.
 * @param repoDigests an image's `REPOSITORY@DIGEST` entries, as Docker lists them
 */
export function repositoryDigestsOf(name: string, repoDigests: readonly string[] = []): string[] {
  const { repo } = splitImageName(shortImageName(name).replace(/@.*$/, ''));
  return repoDigests.flatMap((each) => {
    const [repository = '', digest = ''] = shortImageName(each).split('@');
    return repository === repo ? [digest] : [];
  });
}
