import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import type { AppVariable } from '../../../app/settings/variables.ts';
import { openCheckout } from '../checkout.ts';
import { ENV_FILE, withoutCoveyLines } from '../release-files.ts';
import { composeEnvFile, formatEnvFile } from './env-texts.ts';
import { readEnvText } from './parse-env.ts';

/** The texts of env files with stored variables, by their paths relative to the root of a release. */
export type EnvFileTexts = ReadonlyMap<string, string>;

/**
 * Returns the env files that build secrets can name, and those that build contexts contain. A file is
 * in a context if a Dockerfile names it, or if the upload's CLI has warned about builds that copy it.
 */
export async function envFilesForBuilds(
  model: ProjectModel,
  { root, settings }: { root: string; settings: AppSettings },
  variables: readonly AppVariable[],
): Promise<{ all: EnvFileTexts; inContexts: EnvFileTexts }> {
  const stored = new Set(variables.flatMap(({ file }) => file || []));
  const all = new Map<string, string>();
  for (const file of new Set([...stored, posix.join(settings.path, ENV_FILE)])) {
    const committed = withoutCoveyLines((await readEnvText(root, file)) ?? '');
    const composed = composeEnvFile({ file, committed }, { variables, projectPath: settings.path });
    if (composed.values.size > 0) all.set(file, formatEnvFile(composed));
  }
  const words = all.size === 0 ? [] : await dockerfileWordsOf(model, root);
  const isComplete = settings.source?.kind === 'upload' && settings.source.env_in_builds === true;
  const inContexts = [...all].filter(
    ([file]) => (isComplete && stored.has(file)) || words.includes(posix.basename(file)),
  );
  return { all, inContexts: new Map(inContexts) };
}

/** Returns the words and path segments in the instructions that read from a build context. */
async function dockerfileWordsOf(model: ProjectModel, root: string): Promise<string[]> {
  const { read, leaves } = openCheckout(root);
  const texts = Object.values(model.services).map(async ({ build }) => {
    if (!build) return '';
    if (typeof build.dockerfile_inline === 'string') return build.dockerfile_inline;
    const path = posix.resolve(root, `${build.context}`, `${build.dockerfile ?? 'Dockerfile'}`);
    const file = posix.relative(root, unescapeText(path));
    return (await leaves(file)) ? '' : ((await read(file)) ?? '');
  });
  const instructions = (await Promise.all(texts)).join('\n').replace(/\\[ \t]*\r?\n/g, ' ');
  const reading = instructions.match(/^[ \t]*(COPY|ADD)\b.*|--mount=\S+/gim) ?? [];
  return reading.flatMap((text) => text.split(/[\s"',=/*[\]]+/));
}
