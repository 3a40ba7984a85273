import { mkdtemp, readFile, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exclusive } from '../exclusive.ts';
import { type Log, limited, run, step } from '../run.ts';
import {
  assertMachineKind,
  debianMachineImage,
  digest,
  host,
  images,
  root,
  SERVER_RELEASES,
  systemdImage,
} from '../settings.ts';
import { type Mirror, machineMirror } from './apt.ts';
import { build, createPuller, directoryDigest, localImage, recipeLabel, removeOldImages } from './build.ts';
import { buildDebianImage, debianDigest } from './debian.ts';
import { describeOrigin, requireOfficial } from './origin.ts';

const IMAGES_DIR = join(root, 'lab/images');

/** Describes how to pull or build one image. */
interface Recipe {
  tag: string;
  /** The tags of the images that must exist first. Their IDs are part of this image's hash. */
  needs: string[];
  /** Whether a registry has the image. If so, a pull is tried before a build. */
  pullable: boolean;
  /** The image is provided only on request, because only some tests need it. */
  onDemand?: true;
  /** Returns a hash of the build inputs other than `needs`. */
  content: () => Promise<string>;
  /** Builds the image. Absent if the image can only be pulled. */
  make?: (recipe: string, mirror: () => Promise<Mirror>, signal?: AbortSignal) => Promise<void>;
}

const debianTag = (release: string) => `debian:${release}-slim`;

function debianRecipe(release: string): Recipe {
  const tag = debianTag(release);
  return {
    tag,
    needs: [],
    pullable: true,
    content: () => debianDigest(release),
    make: async (recipe, mirror, signal) =>
      buildDebianImage(release, tag, `${recipeLabel}=${recipe}`, await mirror(), signal),
  };
}

/**
 * Returns the recipe of a stand-in for a public image, built from `lab/images/NAME.Dockerfile`.
 */
function substituteRecipe(tag: string, name: string): Recipe {
  const file = join(IMAGES_DIR, `${name}.Dockerfile`);
  return {
    tag,
    needs: [images.trixie],
    pullable: true,
    content: async () => digest(await readFile(file)),
    make: async (recipe, mirror, signal) => {
      const context = await mkdtemp(join(tmpdir(), `covey-${name}-`));
      try {
        if (name === 'node') await addNodeToContext(context, tag, signal);
        const args = { ARCHIVE: (await mirror()).archive };
        const usesArchive = (await readFile(file, 'utf8')).includes('ARG ARCHIVE');
        await build({ tag, recipe, context, file, ...(usesArchive && { args }), ...(signal && { signal }) });
      } finally {
        await rm(context, { recursive: true, force: true });
      }
    },
  };
}

/** Adds npm, and the Node.js version that an image's tag names, to a build context as tarballs. */
async function addNodeToContext(context: string, tag: string, signal?: AbortSignal): Promise<void> {
  const major = Number.parseInt(tag.slice('node:'.length), 10);
  const packages = { node: `node-linux-${process.arch}@${major}`, npm: 'npm@11' };
  for (const [name, spec] of Object.entries(packages)) {
    const tarball = await run(['npm', 'pack', spec, '--silent', '--pack-destination', context], {
      cwd: root,
      ...(signal && { signal }),
    });
    await rename(join(context, tarball.trim()), join(context, `${name}.tgz`));
  }
}

/** Returns the recipe of a lab-specific image, built from a directory with a Dockerfile. */
function labRecipe(tag: string, name: string, needs: string[], args: Record<string, string> = {}): Recipe {
  const context = join(IMAGES_DIR, name);
  return {
    tag,
    needs,
    pullable: false,
    content: () => directoryDigest(context),
    make: (recipe, _mirror, signal) => build({ tag, recipe, context, args, ...(signal && { signal }) }),
  };
}

/** Returns the recipe of a machine with Docker's own packages, on a Debian or Ubuntu image. */
function dockerCeRecipe(tag: string, base: string): Recipe {
  const context = join(IMAGES_DIR, 'machine');
  const file = join(IMAGES_DIR, 'docker-ce.Dockerfile');
  const args = { BASE: base, CONSUL: images.consul };
  return {
    tag,
    needs: [base, images.consul],
    pullable: false,
    content: async () => digest(await directoryDigest(context), await readFile(file)),
    make: (recipe, _mirror, signal) => build({ tag, recipe, context, file, args, ...(signal && { signal }) }),
  };
}

function machineRecipes(): Recipe[] {
  const debian = debianTag(host.debian);
  const args = { DEBIAN: host.debian, CONSUL: images.consul };
  if (!images.ubuntu) return [labRecipe(images.machine, 'machine', [debian, images.consul], args)];
  return [
    { tag: images.ubuntu, needs: [], pullable: true, content: async () => '' },
    dockerCeRecipe(images.machine, images.ubuntu),
    { ...dockerCeRecipe(debianMachineImage, debian), onDemand: true },
  ];
}

/** The peer's image without covey, which each machine adds (see `peer-image.ts`). */
const peerDeps: Recipe = {
  tag: images.peerDeps,
  needs: [images.node, images.compose],
  pullable: false,
  // Only the text of the first stage is hashed, because that stage copies no source files.
  content: async () => digest((await readFile(join(root, 'Dockerfile'), 'utf8')).split(/^FROM /m)[1] ?? ''),
  make: (recipe, _mirror, signal) =>
    build({ tag: images.peerDeps, recipe, context: root, target: 'deps', ...(signal && { signal }) }),
};

// The images are provided in this order, two at a time.
const recipes: Recipe[] = [
  ...[...new Set(['trixie', host.debian])].map(debianRecipe),
  ...['bookworm', 'forky']
    .filter((release) => release !== host.debian)
    .map((release) => ({ ...debianRecipe(release), onDemand: true }) as const),
  substituteRecipe(images.consul, 'consul'),
  substituteRecipe(images.node, 'node'),
  { ...substituteRecipe(images.pastNode, 'node'), onDemand: true },
  substituteRecipe(images.compose, 'compose'),
  ...machineRecipes(),
  peerDeps,
  substituteRecipe(images.caddy, 'caddy'),
  substituteRecipe(images.haproxy, 'haproxy'),
  labRecipe(images.git, 'git', [images.trixie]),
  { ...labRecipe(images.plain, 'plain', [images.machine], { MACHINE: images.machine }), onDemand: true },
  {
    ...labRecipe(images.once, 'once', [debianMachineImage, images.node], {
      MACHINE: debianMachineImage,
      NODE: images.node,
    }),
    onDemand: true,
  },
  { ...labRecipe(images.dns, 'dns', [images.trixie]), onDemand: true },
  { ...labRecipe(images.pebble, 'pebble', [images.trixie]), onDemand: true },
  { ...labRecipe(images.registry, 'registry', [images.trixie]), onDemand: true },
  ...SERVER_RELEASES.map(
    (release): Recipe => ({
      ...labRecipe(systemdImage(release), 'systemd', [images.trixie, debianTag(release)], {
        DEBIAN: release,
      }),
      onDemand: true,
    }),
  ),
];

/** The images that are loaded into every machine's engine, in addition to the peer's image. */
export const machineImages = [
  images.trixie,
  images.haproxy,
  images.caddy,
  images.consul,
  images.peerDeps,
] as const;

/**
 * Provides up-to-date versions of all images that the lab needs, or of `only` and its dependencies.
 * An image is reused if it exists, otherwise pulled, otherwise built from Debian and npm packages.
 * Logs whether each public image is official or a stand-in. Returns the image IDs by tag.
 */
export async function ensureImages(
  log: Log,
  signal?: AbortSignal,
  only?: string,
): Promise<Map<string, string>> {
  assertMachineKind();
  // Tests build images too. The lock prevents two processes from building the same image at once.
  return exclusive('covey-images', log, signal, () => provide(recipesFor(only), log, signal));
}

function recipesFor(only: string | undefined): Recipe[] {
  if (only === undefined) return recipes.filter(({ onDemand }) => !onDemand);
  const requiredTags = new Set([only]);
  for (const { tag, needs } of recipes.toReversed())
    if (requiredTags.has(tag)) for (const need of needs) requiredTags.add(need);
  return recipes.filter(({ tag }) => requiredTags.has(tag));
}

async function provide(
  selected: readonly Recipe[],
  log: Log,
  signal?: AbortSignal,
): Promise<Map<string, string>> {
  const pull = createPuller();
  let cachedMirror: Promise<Mirror> | undefined;
  let builtCount = 0;
  const mirror = (): Promise<Mirror> => (cachedMirror ??= machineMirror());
  const idsByTag = new Map<string, Promise<string>>();
  const resolvers = new Map<string, (id: Promise<string>) => void>();
  for (const { tag } of selected) {
    const promise = new Promise<string>((resolve) => resolvers.set(tag, resolve));
    promise.catch(() => undefined); // The job that builds the image reports the failure.
    idsByTag.set(tag, promise);
  }

  const provideOne = async (recipe: Recipe): Promise<string> => {
    const { make } = recipe;
    if (!make || (recipe.pullable && host.origin === 'official'))
      return (await requireOfficial(recipe.tag, signal)).id;
    const bases = await Promise.all(recipe.needs.map((tag) => idsByTag.get(tag) ?? ''));
    const hash = digest(await recipe.content(), ...bases);
    const local = await localImage(recipe.tag);
    if (local && (local.recipe === hash || (recipe.pullable && !local.recipe))) return local.id;
    const isPulled = recipe.pullable && !local && (await pull(recipe.tag, signal));
    if (!isPulled) {
      builtCount++;
      await step(log, `image ${recipe.tag}: built`, () => make(hash, mirror, signal));
    }
    return (await localImage(recipe.tag))?.id ?? '';
  };

  await limited(
    2,
    selected.map((recipe) => () => {
      const id = provideOne(recipe);
      resolvers.get(recipe.tag)?.(id);
      return id;
    }),
  );
  if (builtCount > 0) await removeOldImages();
  for (const { tag } of selected.filter(({ pullable }) => pullable))
    log(`image ${tag}: ${describeOrigin(await localImage(tag))}`);
  return new Map(await Promise.all([...idsByTag].map(async ([tag, id]) => [tag, await id] as const)));
}
