import { posix } from 'node:path';
import type { ProjectBuild, ProjectModel } from '../../../app/compose/model.ts';
import { mapModelStrings } from '../../../app/definition/model-text.ts';
import { dockerfileSources } from '../../../lib/dockerfile-sources.ts';
import {
  isIgnoredBy,
  overlapsPattern,
  parseDockerignore,
  parsePathPattern,
} from '../../../lib/ignore-rules.ts';
import { builtImageName, shortImageName } from '../../images/image-name.ts';
import { imageReferencesIn, readBuildRecipe } from '../base-images.ts';
import { openCheckout } from '../checkout.ts';
import { unescapeDollars } from '../model.ts';
import type { EnvFileTexts } from './build-env-files.ts';

interface BuildSource {
  root: string;
  project: string;
  envFiles: { all: EnvFileTexts; inContexts: EnvFileTexts };
}

/**
 * Returns, by service, everything besides the commit that determines the result of its build. The
 * values contain variables, and are only meant to be compared with those of another release.
 */
export async function buildInputsOf(model: ProjectModel, source: BuildSource): Promise<Map<string, unknown>> {
  const { root, project, envFiles } = source;
  const { services, secrets } = unescapeDollars(model);
  const inputs = new Map<string, unknown>();
  const linked = new Set<string>();
  for (const [name, { build, platform }] of Object.entries(services)) {
    if (!build) continue;
    const recipe = await readBuildRecipe(build);
    const used = (build.secrets ?? []).map(({ source: key }) => secrets?.[key]);
    inputs.set(name, {
      declared: mapModelStrings({ build, platform, used }, (text) => text.replaceAll(root, '.')),
      secretFiles: used.map((each) => each?.file && envFiles.all.get(posix.relative(root, each.file))),
      copied: await copiedEnvFiles(build, recipe?.dockerfile, source),
    });
    const contexts = Object.values(build.additional_contexts ?? {});
    const bases = [...(recipe ? imageReferencesIn(recipe) : []), ...contexts].map((each) =>
      comparableName(each),
    );
    for (const [other, { image, build: otherBuild }] of Object.entries(services)) {
      const isBase = bases.includes(comparableName(image ?? builtImageName(project, other)));
      if (otherBuild && (isBase || contexts.includes(`service:${other}`))) linked.add(name).add(other);
    }
  }
  // Builds that use each other's images run together, because a retained image has lost its name.
  const together = new Map([...inputs].filter(([name]) => linked.has(name)));
  return new Map([...inputs].map(([name, own]) => [name, linked.has(name) ? together : own]));
}

const comparableName = (image: string): string =>
  shortImageName(image.replace(/^docker-image:\/\/|:latest$/g, ''));

/** Returns the paths of the stored env files that any build may read, from a context or as a secret. */
export async function envFilesReadByBuilds(
  model: ProjectModel,
  source: Omit<BuildSource, 'project'>,
): Promise<string[]> {
  const { root } = source;
  const { services, secrets } = unescapeDollars(model);
  const { read, leaves } = openCheckout(root);
  const files: string[] = [];
  for (const { build } of Object.values(services)) {
    if (!build) continue;
    // The tenant policy has not been applied yet, so nothing outside the source is read.
    const path = posix.relative(
      root,
      posix.resolve(root, build.context ?? '', build.dockerfile ?? 'Dockerfile'),
    );
    const dockerfile = build.dockerfile_inline ?? ((await leaves(path)) ? undefined : await read(path));
    const copied = await copiedEnvFiles(build, dockerfile, source);
    const secretFiles = (build.secrets ?? []).flatMap(({ source: key }) => secrets?.[key]?.file ?? []);
    files.push(...copied.keys(), ...secretFiles.map((file) => posix.relative(root, file)));
  }
  return files.filter((file) => source.envFiles.all.has(file));
}

/** Returns the stored env files that a build may read from its contexts. */
async function copiedEnvFiles(
  build: ProjectBuild,
  dockerfile: string | undefined,
  { root, envFiles }: Omit<BuildSource, 'project'>,
): Promise<EnvFileTexts> {
  const { dockerfile: path, additional_contexts: others } = build;
  const context = build.context ?? '';
  const { read, leaves } = openCheckout(root);
  const readInContext = async (name: string) => {
    const file = posix.relative(root, posix.resolve(root, context, name));
    return (await leaves(file)) ? undefined : read(file);
  };
  const ignoreFile =
    (await readInContext(`${path ?? 'Dockerfile'}.dockerignore`)) ?? (await readInContext('.dockerignore'));
  const ignored = parseDockerignore(ignoreFile ?? '');
  const sources = (dockerfile === undefined ? ['.'] : dockerfileSources(dockerfile)).map(parsePathPattern);
  const isCopied = (file: string) => {
    const absolute = posix.join(root, file);
    const isIn = (directory: string) => absolute.startsWith(posix.join(directory, '/'));
    if (Object.values(others ?? {}).some(isIn)) return true;
    const relative = posix.relative(context, absolute);
    if (!isIn(context) || isIgnoredBy(ignored, relative, false)) return false;
    return sources.some((pattern) => overlapsPattern(pattern, relative.split('/')));
  };
  return new Map([...envFiles.inContexts].filter(([file]) => isCopied(file)));
}
