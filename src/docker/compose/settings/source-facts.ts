import { readdir, stat } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import type { MountFacts } from '../../../app/settings/context.ts';
import { normalizeMountPath, subpathOf } from '../../../app/settings/data/mount-paths.ts';
import { declaredSettings } from '../../../app/settings/extension.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { UPLOAD_MANIFEST_FILE } from '../../../app/settings/upload-manifest.ts';
import { hasCode, ignoreMissing } from '../../../lib/files.ts';
import { escapesDirectory } from '../checkout.ts';
import { ENV_FILE } from '../release-files.ts';
import { listSourceFiles, readDatabaseFormat } from './source-files.ts';
import type { SourceView } from './view.ts';

/** A source, and the view through which compose has loaded its model. */
export interface ViewedSource {
  root: string;
  view: SourceView;
  /** The env files whose variables are stored. A node does not have them on disk. */
  storedFiles: readonly string[];
}

const MAX_ENTRIES = 200;

/** These names differ between a user's directory and a release. */
const UNLISTED_NAMES = ['.git', ENV_FILE, UPLOAD_MANIFEST_FILE];

/**
 * Returns the facts about each mounted path, by its path in the source's model.
 * @param model the model with the paths of the view
 */
export async function collectMountFacts(
  model: ProjectModel,
  source: ViewedSource,
  settings: Pick<AppSettings, 'paths' | 'finds_data_files'>,
): Promise<Map<string, MountFacts>> {
  const { services, volumes } = model;
  const binds = Object.values(services).flatMap((service) =>
    (service.volumes ?? []).flatMap((mount) => (mount.type === 'bind' ? [mount.source] : [])),
  );
  const devices = Object.values(volumes ?? {}).map((volume) => volume?.driver_opts?.device);
  const named = [...settings.paths, ...declaredSettings(model['x-covey']).paths];
  const facts = new Map<string, MountFacts>();
  for (const path of new Set([...binds, ...devices])) {
    if (typeof path !== 'string' || !path.startsWith('/')) continue;
    const found = await factsOf(unescapeText(path), source);
    const file = settings.finds_data_files ? source.view.inSource(unescapeText(path)) : undefined;
    const content = file === undefined ? {} : await contentOf(posix.join(source.root, file), found, named);
    facts.set(source.view.toSource(path), { ...found, ...content });
  }
  return facts;
}

/** Returns the facts that reveal databases. `named` are the paths that have a setting. */
async function contentOf(
  onDisk: string,
  { path, kind }: MountFacts,
  named: readonly { path: string }[],
): Promise<Pick<MountFacts, 'files' | 'format'>> {
  const inner = named.flatMap((each) => subpathOf(path, normalizeMountPath(each.path)) ?? []);
  if (kind === 'directory') return { files: await listSourceFiles(onDisk, inner) };
  const format = kind === 'file' ? await readDatabaseFormat(onDisk) : undefined;
  return format ? { format } : {};
}

async function factsOf(viewPath: string, { root, view, storedFiles }: ViewedSource): Promise<MountFacts> {
  const path = view.spell(viewPath);
  const file = view.inSource(viewPath);
  if (file !== undefined && storedFiles.includes(file)) return { path, kind: 'file', entries: [] };
  try {
    if (file === undefined || (await escapesDirectory(root, file)))
      return { path, kind: 'unknown', entries: [] };
    const stats = await stat(posix.join(root, file)).catch(ignoreMissing);
    if (stats && !stats.isDirectory()) return { path, kind: 'file', entries: [] };
    const stored = storedFiles
      .map((each) => posix.relative(`/${file}`, `/${each}`).split('/', 1)[0] ?? '')
      .filter((name) => name !== '..');
    if (!stats && stored.length === 0) return { path, kind: 'missing', entries: [] };
    const names = stats ? await readdir(posix.join(root, file)) : [];
    const listed = names.filter((name) => file !== '.' || !UNLISTED_NAMES.includes(name));
    return {
      path,
      kind: 'directory',
      entries: [...new Set([...listed, ...stored])].sort().slice(0, MAX_ENTRIES),
    };
  } catch (thrown) {
    // A database's directory often belongs to another user. The upload reports that.
    if (hasCode(thrown, 'EACCES')) return { path, kind: 'directory', entries: [], isUnlisted: true };
    throw thrown;
  }
}

/**
 * Returns a sentence for each build context, Dockerfile, secret and config that the source does not
 * contain. An absolute path is the node's to provide, unless a build needs it.
 * @param model the model with the paths of the view
 */
export async function missingFileProblems(model: ProjectModel, source: ViewedSource): Promise<string[]> {
  const { services, secrets, configs } = model;
  const problems: string[] = [];
  const check = async (subject: string, modelPath: string): Promise<boolean> => {
    const { path, kind } = await factsOf(unescapeText(modelPath), source);
    if (kind === 'missing') problems.push(`${subject} is ${path}, which does not exist in the app's source.`);
    if (kind === 'unknown')
      problems.push(
        `${subject} is ${path}, which is outside the app's source. ` +
          'Deploy a parent directory, and select the project with `--path`.',
      );
    return kind === 'file' || kind === 'directory';
  };
  for (const [name, { build: declared }] of Object.entries(services)) {
    // Other contexts are URLs, images or services.
    for (const context of Object.values(declared?.additional_contexts ?? {}))
      if (context.startsWith('/')) await check(`An additional build context of service ${name}`, context);
    if (!declared?.context?.startsWith('/')) continue;
    const { context, dockerfile, dockerfile_inline: inline } = declared;
    if ((await check(`The build context of service ${name}`, context)) && !inline)
      await checkDockerfile(name, posix.resolve(context, dockerfile || 'Dockerfile'));
  }
  for (const [kind, all] of [
    ['secret', secrets],
    ['config', configs],
  ] as const)
    for (const [name, each] of Object.entries(all ?? {}))
      if (each?.file && source.view.spell(each.file).startsWith('.'))
        await check(`The file of the ${kind} ${name}`, each.file);
  return problems;

  /** BuildKit also accepts the default name in lower case. */
  async function checkDockerfile(service: string, path: string): Promise<void> {
    const lowerCase = await factsOf(unescapeText(path.replace(/\/Dockerfile$/, '/dockerfile')), source);
    if (lowerCase.kind !== 'file') await check(`The Dockerfile of service ${service}`, path);
  }
}
