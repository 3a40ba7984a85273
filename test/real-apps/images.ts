import { join } from 'node:path';
import { build, directoryDigest, localImage } from '../../lab/host/build.ts';
import { ensureImages } from '../../lab/host/images.ts';
import { copyImageToMachines } from '../../lab/lab.ts';
import { digest, images } from '../../lab/settings.ts';

const GUESTBOOK = '../../examples/guestbook';

/**
 * The images, by the directory that contains their `image/`. They have the official names, because
 * covey recognizes some programs by name, and a tag that no registry has. `base` is the lab image in
 * the Dockerfile's FROM line. An image may name another `directory` to build, and build arguments.
 */
const IMAGES = {
  django: { tag: 'python:3-covey-lab', base: images.trixie },
  'guestbook-db': { tag: 'guestbook-db:covey-lab', base: images.trixie, directory: `${GUESTBOOK}/db` },
  'guestbook-web': { tag: 'guestbook-web:covey-lab', base: images.trixie, directory: `${GUESTBOOK}/web` },
  mariadb: { tag: 'mariadb:11-covey-lab', base: images.trixie },
  miniflux: { tag: 'miniflux/miniflux:covey-lab', base: images.trixie },
  mosquitto: { tag: 'eclipse-mosquitto:covey-lab', base: images.trixie },
  'node-red': { tag: 'nodered/node-red:covey-lab', base: images.node },
  postgres: { tag: 'postgres:17-covey-lab', base: images.trixie },
  'postgres-15': {
    tag: 'postgres:15-covey-lab',
    base: images.bookworm,
    directory: 'postgres/image',
    args: { BASE: images.bookworm, MAJOR: '15' },
  },
  'postgres-18': {
    tag: 'postgres:18-covey-lab',
    base: images.forky,
    directory: 'postgres/image',
    args: {
      BASE: images.forky,
      MAJOR: '18',
      DATA: '/var/lib/postgresql/18/docker',
      VOLUME: '/var/lib/postgresql',
    },
  },
  synapse: { tag: 'matrixdotorg/synapse:covey-lab', base: images.trixie },
  wordpress: { tag: 'wordpress:6-covey-lab', base: images.trixie },
};
type ImageName = keyof typeof IMAGES;

const IMAGES_OF_APP = {
  django: ['django', 'postgres'],
  miniflux: ['miniflux', 'postgres'],
  mosquitto: ['mosquitto'],
  'node-red': ['node-red'],
  synapse: ['synapse'],
  wordpress: ['wordpress', 'mariadb'],
} satisfies Record<string, ImageName[]>;

export type RealApp = keyof typeof IMAGES_OF_APP;

/** Builds an image on the host, unless its context and its base are unchanged. Returns its tag. */
export async function ensureImage(name: ImageName): Promise<string> {
  const { tag, base, directory, args } = { directory: `${name}/image`, args: {}, ...IMAGES[name] };
  const context = join(import.meta.dirname, directory);
  const baseId = (await ensureImages(() => undefined, undefined, base)).get(base);
  const recipe = digest(await directoryDigest(context), baseId ?? '', ...Object.values<string>(args));
  if ((await localImage(tag))?.recipe !== recipe) await build({ tag, recipe, context, args });
  return tag;
}

/** Provides the images of an app on the host, and returns their tags. */
export function buildAppImages(app: RealApp): Promise<string[]> {
  return Promise.all(IMAGES_OF_APP[app].map(ensureImage));
}

/** Provides an image on every node. */
export async function loadImage(name: ImageName): Promise<void> {
  await copyImageToMachines(await ensureImage(name));
}

/** Provides the images of an app on every node. */
export async function loadAppImages(app: RealApp): Promise<void> {
  await Promise.all(IMAGES_OF_APP[app].map(loadImage));
}
