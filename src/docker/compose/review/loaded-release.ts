import { posix } from 'node:path';
import { NODE_SCRIPTS } from '../../../app/catalog/review/host-access.ts';
import {
  dockerfilePathsOf,
  type LoadedRelease,
  type ResolvedPath,
  reviewedPathsOf,
} from '../../../app/catalog/review/release-access.ts';
import type { TemplateFile } from '../../../app/catalog/template.ts';
import { dataFileMountsOf } from '../../data-file-links.ts';
import { followLinks } from '../checkout.ts';
import type { Compose } from '../compose.ts';
import { readReleaseFile } from '../release-files.ts';
import { readReleaseSettings, writeReleaseSettings } from '../release-settings.ts';

const MAX_REVIEWED_FILE_BYTES = 4 * 1024 * 1024;

/** An unpinned release on this node. */
export interface ReviewedRelease extends Pick<LoadedRelease, 'project' | 'driver' | 'domains'> {
  dir: string;
  signal: AbortSignal;
}

/** Loads a release with compose, and resolves its paths. Errors: as `Compose`. */
export async function loadReleaseForReview(
  compose: Pick<Compose, 'config'>,
  { dir, signal, ...release }: ReviewedRelease,
): Promise<LoadedRelease> {
  const load = (allProfiles: boolean) => compose.config(dir, release.project, { signal, allProfiles });
  const [active, model] = await withAllBuilds(dir, () => Promise.all([load(false), load(true)]));
  const paths = new Map<string, ResolvedPath>();
  for (const path of reviewedPathsOf(model)) paths.set(path, await resolveModelPath(dir, path));
  const files: TemplateFile[] = [];
  const add = (path: string, text: string) =>
    files.push({ path, content: Buffer.from(text), isExecutable: false });
  for (const path of dockerfilePathsOf(model)) {
    const text = await readInside(dir, paths.get(path)?.target ?? '/');
    if (text !== undefined) add(path, text);
  }
  for (const name of NODE_SCRIPTS) {
    const { target, links } = await resolveModelPath(dir, `${dir}/${name}`);
    const text = await readInside(dir, target);
    // A link into a writable mount would let the app change the script later.
    if (links.length > 0) add(name, JSON.stringify([links, target, text]));
    else if (text !== undefined) add(name, text);
  }
  const ownMounts = dataFileMountsOf(dir, model);
  return { ...release, model, active: Object.keys(active.services), paths, ownMounts, files };
}

/** The settings omit the builds that the running release has skipped, but a deploy decides on them again. */
async function withAllBuilds<T>(dir: string, work: () => Promise<T>): Promise<T> {
  const release = await readReleaseSettings(dir);
  if (!release?.settings.prebuilt) return work();
  const { prebuilt: _, ...settings } = release.settings;
  await writeReleaseSettings(dir, { ...release, settings });
  try {
    return await work();
  } finally {
    await writeReleaseSettings(dir, release);
  }
}

const readInside = async (dir: string, target: string): Promise<string | undefined> =>
  target.startsWith('/') ? undefined : readReleaseFile(dir, target, MAX_REVIEWED_FILE_BYTES);

async function resolveModelPath(dir: string, path: string): Promise<ResolvedPath> {
  // Docker removes `..` before it follows links, and the kernel afterwards.
  const isInside = `${path}/`.startsWith(`${dir}/`) && !path.split('/').includes('..');
  if (!isInside) return { target: posix.isAbsolute(path) ? path : `/${path}`, links: [] };
  const { target, links } = await followLinks(dir, path.slice(dir.length));
  return {
    target: posix.isAbsolute(target) ? target : `./${target}`,
    links: links.map((link) => `./${link}`),
  };
}
