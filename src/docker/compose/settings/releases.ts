import { createHash } from 'node:crypto';
import { mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import type { ReleaseSettings } from '../../../app/settings/settings.ts';
import { SUMMARY_KEY } from '../../../app/settings/summary.ts';
import type { AppVariable, VariableSet } from '../../../app/settings/variables.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { CoveyError, ignoreCode } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import { escapesDirectory } from '../checkout.ts';
import { readKeptMounts, withKeptMounts } from '../kept-mounts.ts';
import { type LoadOptions, loadComposeModel, withMissingEntries } from '../load-model.ts';
import { serializeModel, unescapeDollars } from '../model.ts';
import type { OpenedRelease, Redact, RunCompose, RunnableModel } from '../opened-release.ts';
import { declaredImagesOf, PINNED_FILE } from '../pinned.ts';
import { readPreviewMarker, toPreviewModel } from '../preview.ts';
import {
  ENV_FILE,
  isPinnedRelease,
  MOUNT_POINTS_KEY,
  readPinnedModel,
  requirePinnedModel,
  VALUES_LINK,
  writePinnedModel,
} from '../release-files.ts';
import { envFilesForBuilds } from './build-env-files.ts';
import { buildInputsOf } from './build-inputs.ts';
import { withBuildSecretFiles } from './build-secrets.ts';
import { concealValues, keyOfVariables, type RevealedRelease, revealValues } from './concealed.ts';
import type { DockerCall } from './config-command.ts';
import { withGitDirectoryCovered, withSourceOnlyContexts } from './covey-files.ts';
import { appearsInDirectory, formatEnvFile } from './env-texts.ts';
import { type OpenedProject, openProject, readProjectValues } from './load.ts';
import { createValueRedactor } from './redact.ts';
import { withScratchDirectory } from './scratch.ts';
import {
  type ValueFileContext,
  type VariableStore,
  valueDirectoryOf,
  type WriteValueFiles,
  withValueFileNames,
  withValueFiles,
} from './value-files.ts';
import { withVolumeParts } from './volume-mounts.ts';

/** A user's directory, which is loaded as a node would load its upload. */
export interface LocalSource {
  release: ReleaseSettings;
  variables: readonly AppVariable[];
}

interface ReleaseWithSettingsInput extends Pick<LoadOptions, 'profiles'> {
  dir: string;
  project: string;
  run: RunCompose;
  driver: string;
  release: ReleaseSettings;
  /** Set for a user's directory. */
  localVariables?: readonly AppVariable[] | undefined;
  store: VariableStore | undefined;
  /** The in-memory directory of all secret files. Undefined if there is none. */
  secretsDirectory: string | undefined;
  call: DockerCall;
}

/** Opens a release with settings, whose complete model compose gets on its standard input. */
export function openReleaseWithSettings(input: ReleaseWithSettingsInput): OpenedRelease {
  const { dir, project, run, driver, release, localVariables, store, secretsDirectory, call } = input;
  const needsAllProfiles = input.profiles !== undefined;
  const holder = { app: release.app, owner: release.owner, version: release.settings.variables?.version };
  const isLocal = localVariables !== undefined;
  const directory = valueDirectoryOf(secretsDirectory ?? '/run/covey-secrets', project);
  /** The complete model, for a manual `docker compose` and for the release's scripts. */
  const modelPath = `${directory}/${createHash('sha256').update(dir).digest('hex').slice(0, 32)}.yml`;
  const releaseRoot = { root: dir, settings: release.settings };
  const isPinned = async () => !isLocal && (await isPinnedRelease(dir));

  function requireStore(): VariableStore {
    if (store) return store;
    throw new CoveyError(
      'internal',
      `Cannot provide the variables of ${release.app} without a secret store.`,
    );
  }

  async function readVariables(): Promise<VariableSet | undefined> {
    if (localVariables)
      return { key: keyOfVariables(undefined).toString('base64'), variables: localVariables };
    return holder.version === undefined ? undefined : requireStore().read(holder, call.signal);
  }

  const redactorOf = (model: ProjectModel | undefined, set: VariableSet | undefined): Redact =>
    createValueRedactor(set?.variables ?? [], [release.app, project, ...serviceAndImageNames(model)]);

  const runnable = (model: ProjectModel, set: VariableSet | undefined): RunnableModel => ({
    load: async () => model,
    run: (args, { input = serializeModel(withoutSummary(model)), ...options }) =>
      run(args, { ...options, input, redact: redactorOf(model, set) }),
  });

  async function loadSource(set: VariableSet | undefined) {
    const variables = set?.variables ?? [];
    const opened = await openProject({ root: dir, project, driver, release, variables, isLocal, call });
    const preview = isLocal ? undefined : await readPreviewMarker(dir);
    const fileContext = valueFileContext(opened, set);
    const load = async (otherProfiles?: readonly string[]): Promise<ProjectModel> => {
      const model = await opened.load(otherProfiles);
      const isolated = preview && toPreviewModel(model, { ...preview, project, dir });
      const summarized = isolated && { [SUMMARY_KEY]: model[SUMMARY_KEY], ...isolated };
      return withValueFileNames(summarized ?? model, fileContext);
    };
    const active = await load();
    return { opened, fileContext, active, all: () => withInactiveServices(active, opened, load) };
  }

  function valueFileContext({ envFiles }: OpenedProject, set: VariableSet | undefined): ValueFileContext {
    const withValues = [...envFiles].filter(([, { values }]) => values.size > 0);
    const app = { variables: set?.variables ?? [], projectPath: release.settings.path };
    const listed = withValues.filter(([file, { committed }]) => appearsInDirectory({ file, committed }, app));
    return {
      root: dir,
      directory,
      key: keyOfVariables(set),
      envTexts: new Map(withValues.map(([file, composed]) => [file, formatEnvFile(composed)])),
      listed: listed.map(([file]) => file),
      isReadOnly: release.owner !== undefined,
    };
  }

  async function reveal(set: VariableSet | undefined): Promise<RevealedRelease> {
    if (await isPinned()) {
      const revealed = revealValues(await readPinnedModel(dir), set);
      return { ...revealed, model: withKeptMounts(revealed.model, dir, await readKeptMounts(dir)) };
    }
    const { active, fileContext } = await loadSource(set);
    const { model, files } = withValueFiles(active, fileContext);
    return {
      model: withGitDirectoryCovered(withVolumeParts(model, dir), releaseRoot),
      files,
      declared: active,
    };
  }

  async function loadDeclared({ allProfiles = false, fromSource = false } = {}) {
    const set = await readVariables();
    if (!fromSource && (await isPinned())) {
      const { declared, model } = await reveal(set);
      return { model: allProfiles ? { ...declared, ...model } : declared, set };
    }
    const { active, all } = await loadSource(set);
    return { model: allProfiles ? await all() : active, set };
  }

  return {
    // Hooks may use variables, and compose needs the networks that the pinned file names.
    needsFilesToStop: true,

    async declared(options) {
      const { model, set } = await loadDeclared({ allProfiles: needsAllProfiles, ...options });
      return { ...runnable(model, set), config: unescapeDollars(model) };
    },

    async values() {
      const variables = (await readVariables())?.variables ?? [];
      return readProjectValues({ root: dir, project, driver, release, variables, isLocal, call });
    },

    async source() {
      const { opened, active } = await loadSource(await readVariables());
      // Only the pinned model has the volumes that the images declare.
      const summary = (await loadDeclared()).model[SUMMARY_KEY];
      return { ...opened, model: unescapeDollars({ ...active, [SUMMARY_KEY]: summary }) };
    },

    async structure() {
      if (!(await isPinned())) return (await loadDeclared()).model;
      const pinned = await requirePinnedModel(dir);
      const running = Object.entries(pinned.services).filter(([, { profiles }]) => !profiles?.length);
      return { ...pinned, services: Object.fromEntries(running) };
    },

    async pin(pinModel) {
      const set = await readVariables();
      const { opened, fileContext, active, all } = await loadSource(set);
      const mounted = withValueFiles(await all(), fileContext);
      const model = await pinModel(withGitDirectoryCovered(withVolumeParts(mounted.model, dir), releaseRoot));
      const concealed = concealValues(
        { model, files: mounted.files, declared: active },
        set,
        opened.scan.literals,
      );
      const created = await createMountPoints(dir, mounted.mountPoints);
      await rm(posix.join(dir, VALUES_LINK), { force: true });
      if (set !== undefined) await symlink(modelPath, posix.join(dir, VALUES_LINK));
      await writePinnedModel(dir, project, {
        ...concealed,
        ...(created.length > 0 && { [MOUNT_POINTS_KEY]: created }),
      });
      const config = (flags: readonly string[]) =>
        runnable(model, set).run(['config', ...flags], { signal: call.signal, timeoutMs: 2 * MINUTE_MS });
      await loadComposeModel({ dir, file: PINNED_FILE, config });
    },

    async redactor() {
      return redactorOf(await readPinnedModel(dir), await readVariables());
    },

    async buildInputs() {
      const { model, set } = await loadDeclared();
      const envFiles = await envFilesForBuilds(model, releaseRoot, set?.variables ?? []);
      return buildInputsOf(model, { root: dir, project, envFiles });
    },

    async whileBuilding(work) {
      const { model, set } = await loadDeclared({ allProfiles: needsAllProfiles });
      const readSecret = (name: string) => requireStore().readSecret(holder, name, call.signal);
      const envFiles = await envFilesForBuilds(model, releaseRoot, set?.variables ?? []);
      return withScratchDirectory(async (scratch) =>
        withSourceOnlyContexts(
          await withBuildSecretFiles(withoutSummary(model), scratch, readSecret, {
            root: dir,
            texts: envFiles.all,
          }),
          { ...releaseRoot, envFiles: envFiles.inContexts, signal: call.signal },
          (buildable) => work({ model: buildable, redact: redactorOf(model, set), run }),
        ),
      );
    },

    async whileStarting<T>(work: (runnable: RunnableModel) => Promise<T>): Promise<T> {
      const start = async (set: VariableSet | undefined, write: WriteValueFiles): Promise<T> => {
        const { model, files } = await reveal(set);
        const modelFile = {
          path: modelPath,
          content: serializeModel(withoutSummary(model)),
          uid: 0,
          gid: 0,
          mode: 0o600,
        };
        const all = set === undefined ? files : [...files, modelFile];
        if (all.length > 0) await write(all);
        return work(runnable(model, set));
      };
      // Without a store, a release can start only if it needs neither variables nor files.
      if (store === undefined) return start(await readVariables(), async () => void requireStore());
      return store.whileStarting(holder, start, call.signal);
    },
  };
}

/** Returns the names of a model's services and images. The model may be pinned or missing. */
const serviceAndImageNames = (model: ProjectModel | undefined): string[] =>
  Object.entries(declaredImagesOf(model ?? { services: {} }, '')).flatMap(([service, { name }]) => [
    service,
    name,
  ]);

/** The summary is not compose's business, and its sentences may contain `$`. */
export function withoutSummary(model: ProjectModel): ProjectModel {
  const { [SUMMARY_KEY]: _, ...rest } = model;
  return rest;
}

/**
 * Adds the services of inactive profiles, which a script of the release may run. They never change
 * the services that run. A profile that cannot be loaded is omitted, as compose never loads it.
 */
async function withInactiveServices(
  active: ProjectModel,
  { scan }: OpenedProject,
  load: (otherProfiles: readonly string[]) => Promise<ProjectModel>,
): Promise<ProjectModel> {
  const inactive = [...scan.declaredProfiles].filter((name) => !scan.profiles.includes(name));
  if (inactive.length === 0 || scan.profiles.includes('*')) return active;
  const loadIfValid = (profiles: readonly string[]) => load(profiles).catch(ignoreCode('invalid'));
  const models = [await loadIfValid(inactive)];
  if (models[0] === undefined && inactive.length > 1)
    for (const name of inactive) models.push(await loadIfValid([name]));
  return models.reduce<ProjectModel>(withMissingEntries, active);
}

/** Creates an empty file for each that is missing. Docker cannot, if the directory is read-only. */
async function createMountPoints(dir: string, files: readonly string[]): Promise<string[]> {
  const created: string[] = [];
  for (const file of files) {
    const path = posix.join(dir, file);
    if ((await escapesDirectory(dir, file)) || (await pathExists(path)) || file === ENV_FILE) continue;
    await mkdir(posix.dirname(path), { recursive: true });
    await writeFile(path, '');
    created.push(file);
  }
  return created;
}
