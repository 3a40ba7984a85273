import { readFile, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { NODE_VARIABLES } from '../../../app/definition/interpolation.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import { differenceFor } from '../../../app/settings/differences.ts';
import { mountedPathsOf } from '../../../app/settings/model-differences.ts';
import { startedServices } from '../../../app/settings/routes/services.ts';
import type { ReleaseSettings } from '../../../app/settings/settings.ts';
import type { SummaryDifference } from '../../../app/settings/summary.ts';
import type { AppVariable } from '../../../app/settings/variables.ts';
import { ignoreMissing } from '../../../lib/files.ts';
import { escapesDirectory } from '../checkout.ts';
import type { LocatedVariableUse, ProjectScan } from './scan.ts';
import { takesEffect } from './variable-findings.ts';

interface ScannedSource {
  root: string;
  project: string;
  release: ReleaseSettings;
  variables: readonly AppVariable[];
  isLocal: boolean;
}

/** Returns the differences from `docker compose up` that only the files of the source reveal. */
export async function findSourceDifferences(
  model: ProjectModel,
  scan: ProjectScan,
  source: ScannedSource,
): Promise<SummaryDifference[]> {
  const { project, release } = source;
  // Without a declared name, Compose uses the directory's name or `-p`, like the app's name.
  const composeName = scan.declaredName ?? release.app;
  const nodeVariables = scan.uses.filter(
    (use) => takesEffect(model, use) && !scan.values.has(use.name) && hasNodeValue(use),
  );
  return [
    ...differenceFor(
      'project-name',
      composeName === project || release.settings.adopted ? [] : [project],
      () => `The Compose project is named ${project}, which changes the names of its containers.`,
      'Use service names as host names.',
    ),
    ...differenceFor(
      'node-variable',
      nodeVariables.map(({ name }) => name),
      (list) => `The value of ${list} comes from the node, not from your shell.`,
      'To choose it, set it in .env.',
    ),
    ...differenceFor(
      'env-file',
      servicesWithEnvFiles(model, source),
      (list) => `The env files in ${list} are generated from the app's variables, and edits there are lost.`,
      'Edit your own copy, and deploy again.',
    ),
    ...differenceFor(
      'build-without-git',
      await servicesBuiltWithGit(model, source),
      (list) => `The build of ${list} seems to use \`.git\`, which is not uploaded.`,
      'Pass the version as a build argument.',
    ),
  ];
}

/** The keys whose values are paths, which the summary lists with their storage. */
const PATH_KEYS =
  /^services \S+ (volumes|env_file|label_file|extends|build( context| dockerfile)?$)|^(?!services)/;

const hasNodeValue = ({ name, keys }: LocatedVariableUse): boolean =>
  NODE_VARIABLES.includes(name) && !PATH_KEYS.test(keys.join(' '));

/** Returns the services that mount a stored env file, or a directory that contains one. */
function servicesWithEnvFiles(model: ProjectModel, { root, variables }: ScannedSource): string[] {
  const files = variables.flatMap(({ file }) => (file ? [posix.join(root, file)] : []));
  const hasEnvFile = (path: string) =>
    `${path}/`.startsWith(`${root}/`) && files.some((file) => `${file}/`.startsWith(`${path}/`));
  return startedServices(model).flatMap(([name, service]) =>
    mountedPathsOf(model, service).some(hasEnvFile) ? [name] : [],
  );
}

const USES_GIT = /^[^#\n]*(\bgit +(describe|rev-parse|rev-list|log|submodule)\b|[\s="]\.git[\s/,"])/m;
const MAX_DOCKERFILE_BYTES = 256 * 1024;
const CLONES = /\bgit +clone\b/;

async function servicesBuiltWithGit(
  model: ProjectModel,
  { root, release, isLocal }: ScannedSource,
): Promise<string[]> {
  if (!isLocal && release.settings.source?.kind !== 'upload') return [];
  const names: string[] = [];
  for (const [name, service] of startedServices(model)) {
    const { build } = service;
    if (!build?.context?.startsWith('/')) continue;
    const file = posix.relative(
      root,
      unescapeText(posix.resolve(build.context, build.dockerfile ?? 'Dockerfile')),
    );
    const text = build.dockerfile_inline ?? (await readDockerfile(root, file));
    if (USES_GIT.test(text) && !CLONES.test(text)) names.push(name);
  }
  return names;
}

/** Returns an empty text for a file that is missing or outside the source, which is a problem. */
async function readDockerfile(root: string, file: string): Promise<string> {
  if (await escapesDirectory(root, file)) return '';
  const stats = await stat(posix.join(root, file)).catch(ignoreMissing);
  return stats?.isFile() && stats.size <= MAX_DOCKERFILE_BYTES
    ? readFile(posix.join(root, file), 'utf8')
    : '';
}
