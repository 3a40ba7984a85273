import { mkdtemp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { ProjectBuild } from '../../app/compose/model.ts';
import { isDigestReference, shortImageName } from '../images/image-name.ts';
import { readReleaseFile } from './release-files.ts';

/**
 * The base images of a built image: name -> digest. The digest is empty if Docker used a local
 * image.
 */
export type BaseImages = Readonly<Record<string, string>>;

/** A Dockerfile and the arguments with which it is built. */
export interface BuildRecipe {
  dockerfile: string;
  /**
   * Build arguments. Null means that the value comes from the environment, which does not set it.
   */
  args: Readonly<Record<string, string | null>>;
}

/** Returns undefined if the Dockerfile is not in the release, such as one in another repository. */
export async function readBuildRecipe(build: ProjectBuild): Promise<BuildRecipe | undefined> {
  const { context, dockerfile, dockerfile_inline: inline, args } = build;
  const content =
    inline ??
    // The Dockerfile is not in the release.
    (await readReleaseFile(path.resolve(context ?? ''), dockerfile ?? 'Dockerfile').catch(() => undefined));
  const values = Object.entries(args ?? {}).map(([name, value]) => [
    name,
    value === null ? null : String(value),
  ]);
  return content === undefined ? undefined : { dockerfile: content, args: Object.fromEntries(values) };
}

/**
 * Matches the build output line that reports a base image. The output of RUN cannot match, because
 * its lines have a timestamp after the step number.
 */
const BASE_IMAGE_LINE = /^#\d+ (?:\[[^\]]*\] )?FROM (\S+?)(?:@(sha256:[0-9a-f]{64}))?$/;

/**
 * Matches `FROM image` and `--from=image`. A stage name matches too, but builds never report one as
 * a base image.
 */
const IMAGE_REFERENCE = /^[ \t]*FROM[ \t]+(?:--\S+[ \t]+)*(\S+)|\bfrom=([^\s,]+)/gim;

const STAGE_NAME = /^[ \t]*FROM[ \t].*[ \t]AS[ \t]+(\S+)/gim;

const ARG_INSTRUCTION = /^[ \t]*ARG[ \t]+(.+)$/gim;
const ARG_ASSIGNMENT = /(\w+)=("[^"]*"|'[^']*'|\S*)/g;

/** Limits the expansion of build arguments that refer to other arguments. */
const MAX_EXPANSION_DEPTH = 5;

/**
 * Collects base images from Docker's build output, in which arguments are already resolved. Several
 * services are built at once, so each Dockerfile is used to select the images that belong to it.
 */
export function createBaseImageCollector(): {
  addLine(text: string): void;
  baseImagesOf(recipe: BuildRecipe): BaseImages;
} {
  const reported = new Map<string, string>();
  return {
    addLine: (text) => {
      const [, name, digest = ''] = BASE_IMAGE_LINE.exec(text) ?? [];
      if (name !== undefined) reported.set(shortImageName(name), digest);
    },
    baseImagesOf: (recipe) => {
      const bases: Record<string, string> = {};
      for (const reference of imageReferencesIn(recipe)) {
        const pattern = patternOf(reference);
        for (const [name, digest] of reported) {
          const fullName = isDigestReference(reference) ? `${name}@${digest}` : name;
          if (pattern.test(fullName)) bases[fullName] = digest;
        }
      }
      return bases;
    },
  };
}

/** Returns the image names in a Dockerfile, with `*` for each variable that has no value. */
export const imageReferencesIn = (recipe: BuildRecipe): string[] =>
  locateImageReferences(recipe).map(({ name }) => name);

/** Like `imageReferencesIn`, with the range of each reference in the Dockerfile. */
function locateImageReferences({
  dockerfile,
  args,
}: BuildRecipe): { name: string; start: number; end: number }[] {
  const defaults = [...dockerfile.matchAll(ARG_INSTRUCTION)].flatMap(([, line = '']) =>
    [...line.matchAll(ARG_ASSIGNMENT)].map(([, name, value = '']) => [
      name,
      value.replace(/^(["'])(.*)\1$/, '$2'),
    ]),
  );
  const values: Record<string, string | null> = { ...Object.fromEntries(defaults), ...args };
  const expand = (text: string, depth = 0): string =>
    text.replace(/\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?[^}]*\})/g, (_, plain, braced, fallback) => {
      const value = values[plain ?? braced] ?? fallback;
      return value === undefined || depth === MAX_EXPANSION_DEPTH ? '*' : expand(value, depth + 1);
    });
  return [...dockerfile.matchAll(IMAGE_REFERENCE)].map(({ 0: match, 1: from, 2: copied, index }) => {
    const text = from ?? copied ?? '';
    const end = index + match.length;
    return { name: expand(text.replace(/^(["'])(.*)\1$/, '$2')), start: end - text.length, end };
  });
}

/** Returns the Dockerfile with these base images named by digest. */
export function withBaseDigests(recipe: BuildRecipe, digests: BaseImages): string {
  let { dockerfile } = recipe;
  const stages = [...dockerfile.matchAll(STAGE_NAME)];
  for (const { name, start, end } of locateImageReferences(recipe).toReversed()) {
    const isStage = stages.some(
      ({ 0: line, 1: stage, index }) =>
        index + line.length < start && stage?.toLowerCase() === name.toLowerCase(),
    );
    const [image, ...others] = Object.keys(digests).filter((each) => patternOf(name).test(each));
    if (isStage || image === undefined || others.length > 0) continue;
    dockerfile = `${dockerfile.slice(0, start)}${image}@${digests[image]}${dockerfile.slice(end)}`;
  }
  return dockerfile;
}

/**
 * Writes a build's Dockerfile with `withBaseDigests` below `directory`, and returns its path. Named
 * build contexts would need no copy, but Docker 20.10 does not support them.
 */
export async function writePinnedDockerfile(
  build: ProjectBuild,
  digests: BaseImages,
  directory: string,
): Promise<string | undefined> {
  const recipe = await readBuildRecipe(build);
  if (recipe === undefined) return undefined;
  const file = path.join(await mkdtemp(path.join(directory, 'service-')), 'Dockerfile');
  await writeFile(file, withBaseDigests(recipe, digests));
  // BuildKit prefers an ignore file that is named after the Dockerfile.
  const { context, dockerfile } = build;
  const ignored = await readReleaseFile(
    path.resolve(context ?? ''),
    `${dockerfile ?? 'Dockerfile'}.dockerignore`,
  );
  if (ignored !== undefined) await writeFile(`${file}.dockerignore`, ignored);
  return file;
}

function patternOf(reference: string): RegExp {
  const parts = shortImageName(reference)
    .split('*')
    .map((part) => RegExp.escape(part));
  return new RegExp(`^${parts.join('.*')}${isDigestReference(reference) ? '' : '(:latest)?'}$`);
}
