import { join } from 'node:path';
import { build, directoryDigest, localImage } from '../../lab/host/build.ts';
import { ensureImages } from '../../lab/host/images.ts';
import { copyImageToMachines } from '../../lab/lab.ts';
import { digest, images, root } from '../../lab/settings.ts';

interface ImageRecipe {
  tag: string;
  /** The build context, relative to the repository. */
  context: string;
  /** The image of the Dockerfile's FROM line: the tag of a lab image, or another recipe. */
  base: string | ImageRecipe;
}

/**
 * The images of each app. They have the official names, because covey recognizes some programs by
 * name, and a tag that no registry has.
 */
const RECIPES = {
  mosquitto: [
    { tag: 'eclipse-mosquitto:covey-lab', context: 'test/real-apps/mosquitto/image', base: images.trixie },
  ],
  'node-red': [
    { tag: 'nodered/node-red:covey-lab', context: 'test/real-apps/node-red/image', base: images.node },
  ],
  synapse: [
    { tag: 'matrixdotorg/synapse:covey-lab', context: 'test/real-apps/synapse/image', base: images.trixie },
  ],
  wordpress: [
    {
      tag: 'wordpress:covey-lab',
      context: 'test/real-apps/wordpress/image',
      base: { tag: 'covey-lab/wordpress-example', context: 'examples/wordpress/web', base: images.bookworm },
    },
    { tag: 'mariadb:covey-lab', context: 'examples/wordpress/db', base: images.bookworm },
  ],
} satisfies Record<string, ImageRecipe[]>;

export type RealApp = keyof typeof RECIPES;

/** Builds an image on the host, unless its context and its base are unchanged. Returns its recipe hash. */
async function ensureImage({ tag, context, base }: ImageRecipe): Promise<string> {
  const baseVersion =
    typeof base === 'string'
      ? (await ensureImages(() => undefined, undefined, base)).get(base)
      : await ensureImage(base);
  const recipe = digest(await directoryDigest(join(root, context)), baseVersion ?? '');
  if ((await localImage(tag))?.recipe !== recipe) await build({ tag, recipe, context: join(root, context) });
  return recipe;
}

/** Provides the images of an app on every node. */
export async function loadAppImages(app: RealApp): Promise<void> {
  for (const recipe of RECIPES[app]) {
    await ensureImage(recipe);
    await copyImageToMachines(recipe.tag);
  }
}
