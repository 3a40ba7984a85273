import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { docker, inspect } from '../docker.ts';
import { capture } from '../run.ts';
import { digest } from '../settings.ts';

/** The label that stores the hash of an image's build inputs. Pulled images do not have it. */
export const recipeLabel = 'covey.recipe';

export interface LocalImage {
  id: string;
  /** The hash of the build inputs. Undefined if the lab did not build the image. */
  recipe: string | undefined;
  /** The image's digest in the repository that its tag names, if Docker has recorded one. */
  registryDigest: string | undefined;
}

const inspectedSchema = z.object({
  Id: z.string(),
  RepoDigests: z.array(z.string()).nullish(),
  Config: z.object({ Labels: z.record(z.string(), z.string()).nullish() }).nullish(),
});

/** Returns a local image, or undefined if no image has this tag. */
export async function localImage(tag: string): Promise<LocalImage | undefined> {
  // A template for the label would print `<no value>` for an image that has only other labels.
  const found = await inspect('image', tag, '{{json .}}');
  if (!found) return undefined;
  const { Id, RepoDigests, Config } = inspectedSchema.parse(JSON.parse(found));
  const prefix = `${tag.replace(/:[^:/]*$/, '')}@`;
  return {
    id: Id,
    recipe: Config?.Labels?.[recipeLabel],
    registryDigest: RepoDigests?.find((each) => each.startsWith(prefix))?.slice(prefix.length),
  };
}

/** Returns a hash of the names and contents of all files under a directory. */
export async function directoryDigest(directory: string): Promise<string> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  const parts: (string | Uint8Array)[] = [];
  for (const file of files.sort()) parts.push(file.slice(directory.length), await readFile(file));
  return digest(...parts);
}

export interface BuildOptions {
  tag: string;
  recipe: string;
  /** The build context directory. */
  context: string;
  /** The path of the Dockerfile. Defaults to the one in the context. */
  file?: string;
  target?: string;
  args?: Record<string, string>;
  signal?: AbortSignal;
}

/**
 * Builds an image and labels it with its recipe hash. Uses the host's network, which can reach the
 * package registries.
 */
export async function build(options: BuildOptions): Promise<void> {
  const argv = [
    'build',
    '--network',
    'host',
    '--tag',
    options.tag,
    '--label',
    `${recipeLabel}=${options.recipe}`,
  ];
  if (options.file) argv.push('--file', options.file);
  if (options.target) argv.push('--target', options.target);
  for (const [name, value] of Object.entries(options.args ?? {}))
    argv.push('--build-arg', `${name}=${value}`);
  await docker([...argv, options.context], options.signal && { signal: options.signal });
}

// A reachable registry responds within this time. Only then is a slow download worth waiting for.
const REGISTRY_PROBE_TIMEOUT_MS = 20_000;

/**
 * Returns a function that pulls an image and reports success. If the first registry probe fails,
 * all later pulls are skipped.
 */
export function createPuller(): (tag: string, signal?: AbortSignal) => Promise<boolean> {
  let isRegistryReachable: Promise<boolean> | undefined;
  const probe = async (tag: string): Promise<boolean> => {
    // A probe that times out means that the registry is unreachable.
    const result = await capture(['docker', 'manifest', 'inspect', tag], {
      timeout: REGISTRY_PROBE_TIMEOUT_MS,
    }).catch(() => undefined);
    return result?.exitCode === 0;
  };
  return async (tag, signal) => {
    isRegistryReachable ??= probe(tag);
    if (!(await isRegistryReachable)) return false;
    const pulled = await capture(['docker', 'pull', '--quiet', tag], signal && { signal });
    return pulled.exitCode === 0;
  };
}

/** Removes the untagged images that earlier recipes left behind. */
export async function removeOldImages(): Promise<void> {
  await docker(['image', 'prune', '--force', '--filter', `label=${recipeLabel}`]);
}
