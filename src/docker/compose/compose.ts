import { existsSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { withoutAppliedSettings } from '../../app/settings/apply.ts';
import { type CommandOptions, type CommandResult, runCommand } from '../../lib/command.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Container } from '../containers.ts';
import type { DockerCallOptions } from '../docker-call.ts';
import { builtImageName } from '../images/image-name.ts';
import { previewNetworkOwner, withoutPreviewNetwork, withPreviewNetwork } from '../preview/network.ts';
import { withContainerLinks } from '../scoped-names.ts';
import { type BaseImages, createBaseImageCollector, readBuildRecipe } from './base-images.ts';
import { explainMissingBuildEndpoint, showsMissingBuildEndpoint } from './build-endpoint.ts';
import { explainMissingPlugin, type LoadOptions, loadAllProfiles, loadComposeModel } from './load-model.ts';
import type { ModelSource } from './missing-values.ts';
import { serializeModel, unescapeDollars } from './model.ts';
import { type OneOffContainer, type OneOffTemplate, planOneOffTemplate } from './one-off.ts';
import {
  type DeclaredImage,
  declaredImagesOf,
  PINNED_FILE,
  type PinOptions,
  pinModel,
  tenantOfPinnedModel,
  unpinModel,
} from './pinned.ts';
import { type PlainNetwork, plainNetworksOf } from './plain-networks.ts';
import { readPreviewHosts, toPreviewModel } from './preview.ts';
import { runCompose } from './program.ts';
import {
  envFileStamp,
  findComposeFile,
  isPinnedRelease,
  readPinnedModel,
  selectServices,
  withPullAlways,
  writePinnedModel,
} from './release-files.ts';
import { requiredSecretFiles, withoutSecretsAsFiles, withSecretsAsFiles } from './release-secrets.ts';
import { readReleaseSettings } from './release-settings.ts';
import type { SecretFiles } from './secret-files.ts';
import { withRedactedMessage } from './settings/redact.ts';
import {
  type LocalSource,
  openReleaseWithSettings,
  type ReleaseWithSettings,
  type RunnableModel,
  withoutSummary,
} from './settings/releases.ts';
import type { VariableStore } from './settings/value-files.ts';
import { loadOnce } from './source-cache.ts';
import { buildStrictly } from './strict-build.ts';
import { startTimeoutMs } from './timeouts.ts';
import { scaleArguments, type UpOptions, upArguments } from './up-arguments.ts';

export interface ComposeSettings {
  /** The directory with the operator's `config.json`, for private images. */
  dockerConfig?: string;
  /** Replaces `dockerConfig`, except for tenants, while it has a `config.json` with the cluster's logins. */
  clusterDockerConfig?: string;
  socket?: string;
  /** Extra environment for docker, such as `https_proxy`. Compose files can use it in `${…}`. */
  env?: Readonly<Record<string, string>>;
  /**
   * Prepares a tenant's network before containers of the tenant's release are created or started.
   */
  joinNetwork?: (tenant: string, signal: AbortSignal | undefined) => Promise<void>;
  /** May create networks of a release before compose does. */
  createNetworks?: (networks: readonly PlainNetwork[], signal: AbortSignal | undefined) => Promise<void>;
  /**
   * If absent, external secrets are left to compose, which fails to start services that use them.
   */
  secrets?: SecretFiles;
  /** Required for releases whose settings name variables. */
  variables?: VariableStore;
  /** The name of covey's volume driver. Required for releases with settings. */
  driver?: string;
  /** The Compose plugin as a program on the PATH. Default: it is run through `docker`. */
  program?: string;
  /** The program that builds for tenants. Default: `docker-buildx`. */
  buildx?: string;
}

interface ComposeOptions extends DockerCallOptions {
  onLine?: ((line: string) => void) | undefined;
}

/** Selects only these services, without their dependencies. Default: all services. */
interface ServiceSelection {
  services?: readonly string[] | undefined;
}

/** Makes the services of these inactive profiles available. */
type ProfileSelection = Pick<LoadOptions, 'profiles'>;

interface TenantOption {
  /**
   * The tenant who owns the app. Images, including base images, then come only from registries,
   * with the tenant's login: a local image, or one that the node's login can pull, may belong to
   * another app.
   */
  tenant?: string | undefined;
}

interface PullOptions {
  missing?: boolean | undefined;
  newest?: boolean | undefined;
  force?: boolean | undefined;
}

interface BuildOptions {
  /** The network for RUN instructions. */
  network?: string;
  /** Returns an additional tag for a service's image, which no other app uses. */
  alias?: (service: string) => string;
  /** The cgroup that limits the processes of a tenant's RUN instructions. */
  cgroup?: string | undefined;
  /** Pulls base images from their registries even if they exist locally. */
  newest?: boolean | undefined;
}

interface NamingOptions {
  /** Uses the names of Compose v1: `shop_web_1` and `shop_web`, not `shop-web-1`. */
  underscores?: boolean | undefined;
}

/**
 * Runs `docker compose` for one project in a release directory. An abort terminates the command and
 * all its children.
 * Errors: `invalid` (the compose file), `unavailable` (docker or compose is missing), `failed` with
 * the last output of compose, `timeout`, `cancelled`.
 */
export interface Compose {
  /**
   * Returns the model that the repository declares, normalized by compose (plain JSON), whether or
   * not the release is pinned. With `allProfiles`, the model includes the services of all profiles,
   * and none of its keys is interpreted as an addition by covey.
   *
   * For a release with settings, or with `local`, the settings are applied, and the model contains
   * the values of the variables. Its warnings are in its summary.
   */
  config(
    dir: string,
    project: string,
    options?: ComposeOptions &
      Pick<LoadOptions, 'onWarning'> & {
        allProfiles?: boolean;
        local?: LocalSource | undefined;
        /** Applies the settings again, even if the release is pinned. */
        fromSource?: boolean;
      },
  ): Promise<unknown>;
  /** Returns the images of the services that `up` starts. */
  images(dir: string, project: string, options?: ComposeOptions): Promise<Record<string, DeclaredImage>>;
  /**
   * Writes the pinned compose file, which every later start of the release uses. The release must
   * not be pinned yet.
   */
  pin(dir: string, project: string, pinOptions: PinOptions, options?: ComposeOptions): Promise<void>;
  /** Returns a function that removes the values of a release's variables from a text. */
  redactor(dir: string, project: string, options?: DockerCallOptions): Promise<(text: string) => string>;
  /** Returns the version of the compose plugin, such as `2.26.1-4`. */
  version(options?: ComposeOptions): Promise<string>;
  /**
   * Pulls the images that are not built. `missing` skips images that exist locally, and `newest`
   * overrides a `pull_policy` that would use the local image. If a pull fails, an existing local
   * image is used, except for a tenant. `force` pulls the selected services whatever their `build`
   * and `pull_policy`, and never uses a local image.
   */
  pull: ComposeCommand<ServiceSelection & ProfileSelection & TenantOption & PullOptions>;
  /** Builds services, and returns the base images of each one. */
  build(
    dir: string,
    project: string,
    options?: ComposeOptions & ServiceSelection & ProfileSelection & TenantOption & BuildOptions,
  ): Promise<Record<string, BaseImages>>;
  /**
   * Returns the services whose builds have the same inputs as in `before`, a release of the same commit
   * with other settings.
   */
  unchangedBuilds(
    dir: string,
    project: string,
    options: DockerCallOptions & { before: string },
  ): Promise<string[]>;
  /**
   * Creates networks, volumes and containers without starting them. Docker mounts the volumes. With
   * `scale`, existing containers are left as they are.
   */
  create: ComposeCommand<Pick<UpOptions, 'scale'>>;
  /** Starts existing containers, dependencies first. Errors: also `failed` if one is missing. */
  start: ComposeCommand<ServiceSelection>;
  /**
   * Creates and starts the containers that are not running as declared, or all of them with
   * `forceRecreate`. Removes containers whose service no longer exists.
   */
  up: ComposeCommand<NamingOptions & ServiceSelection & UpOptions>;
  /**
   * Scales each service to the given total number of containers, without recreating existing ones.
   * The `retained` containers keep their links, so that a later `up` does not recreate them either.
   */
  scaleUp(dir: string, project: string, options: ComposeOptions & ScaleOptions): Promise<void>;
  /**
   * Creates a one-off container of a service of a pinned release, with the networks and secret
   * files that it needs. No program runs in it. It is the template for `Engine.createFromTemplate`.
   * Errors: also `not-found` if the release has no such service.
   */
  createOneOffTemplate(
    dir: string,
    project: string,
    options: DockerCallOptions & OneOffContainer & ProfileSelection,
  ): Promise<OneOffTemplate>;
  /** Stops the containers without removing them. */
  stop: ComposeCommand;
  /**
   * Provides the release's secret files while `work` starts containers in another way, such as from
   * a script. The methods that create or start containers already do this.
   */
  withSecrets<T>(
    dir: string,
    project: string,
    work: () => Promise<T>,
    options?: DockerCallOptions,
  ): Promise<T>;
  /** Removes containers and networks. Removes volumes only with `removeVolumes`. */
  down: ComposeCommand<{ removeVolumes?: boolean }>;
}

interface ScaleOptions {
  scale: Readonly<Record<string, number>>;
  retained: readonly Pick<Container, 'service' | 'links'>[];
}

type ComposeCommand<O = object> = (
  dir: string,
  project: string,
  options?: ComposeOptions & O,
) => Promise<void>;

const services = z.looseObject({
  services: z
    .record(
      z.string(),
      z.looseObject({
        image: z.string().optional(),
        build: z
          .looseObject({
            tags: z.array(z.string()).nullish(),
          })
          .nullish(),
        pull_policy: z.string().nullish(),
      }),
    )
    .default({}),
});

/** Returns the directory that has the operator's registry logins at this moment. */
export const operatorDockerConfig = ({
  dockerConfig,
  clusterDockerConfig,
}: ComposeSettings): string | undefined =>
  clusterDockerConfig !== undefined && existsSync(path.join(clusterDockerConfig, 'config.json'))
    ? clusterDockerConfig
    : dockerConfig;

/**
 * Returns the variables that docker, compose and app scripts get on top of the base environment.
 */
export function dockerEnvironment(settings: ComposeSettings) {
  const { socket } = settings;
  const dockerConfig = operatorDockerConfig(settings);
  return {
    // Compose interpolates ${…} everywhere. covey substitutes this variable later, so it must
    // expand to itself.
    CONTAINER: '$CONTAINER',
    // By default, buildx writes below DOCKER_CONFIG, which is the operator's and may be read-only.
    BUILDX_CONFIG: '/tmp/covey-buildx',
    ...(dockerConfig === undefined ? {} : { DOCKER_CONFIG: dockerConfig }),
    ...(socket === undefined ? {} : { DOCKER_HOST: `unix://${socket}` }),
  };
}

/**
 * Returns the environment that selects a tenant's `docker login` credentials, or an empty one
 * without a tenant. See docs/guides/tenants.md.
 */
export const tenantLoginEnv = (
  { dockerConfig }: Pick<ComposeSettings, 'dockerConfig'>,
  tenant: string | undefined,
): Record<string, string> =>
  tenant === undefined || dockerConfig === undefined
    ? {}
    : { DOCKER_CONFIG: path.join(dockerConfig, 'tenants', tenant) };

/** Returns the options that pass the model of a release with settings to compose. */
const inputOptions = (runnable: RunnableModel | undefined): Pick<CommandOptions, 'input' | 'redact'> =>
  runnable ? { input: serializeModel(withoutSummary(runnable.model)), redact: runnable.redact } : {};

export function createCompose(settings: ComposeSettings = {}): Compose {
  const env = () => ({
    ...dockerEnvironment(settings),
    // BuildKit's attestation contains a timestamp, so each build would get a different image ID.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1',
    // Only the attestation uses the git metadata, which takes seven git processes per service.
    BUILDX_GIT_INFO: 'false',
    ...settings.env,
  });

  async function compose(
    dir: string,
    project: string,
    args: string[],
    options: ComposeOptions &
      NamingOptions &
      Pick<CommandOptions, 'env' | 'input' | 'timeoutMs' | 'redact'> &
      ProfileSelection,
  ): Promise<CommandResult> {
    const hasSettings = (await readReleaseSettings(dir)) !== undefined;
    if (!hasSettings) await findComposeFile(dir);
    const files = [
      ...(options.input === undefined ? [] : ['--project-directory', dir, '--file', '-']),
      // The model of a release with settings is complete, so `.env` must not configure compose.
      ...(hasSettings ? ['--env-file', '/dev/null'] : []),
    ];
    const naming = options.underscores ? ['--compatibility'] : [];
    const profiles = (options.profiles ?? []).flatMap((name) => ['--profile', name]);
    const plain = ['--ansi', 'never', '--progress', 'plain'];
    const global = [...plain, ...naming, ...profiles, '--project-name', project, ...files];
    const runOptions = { timeoutMs: 10 * MINUTE_MS, ...options, env: { ...env(), ...options.env }, cwd: dir };
    const label = `docker compose ${args[0]} (project ${project})`;
    return runCompose(settings.program, [...global, ...args], { ...runOptions, label });
  }

  const sourceOf = (
    dir: string,
    project: string,
    signal: AbortSignal | undefined,
    runnable?: RunnableModel,
  ): ModelSource => ({
    dir,
    ...(runnable && { file: PINNED_FILE }),
    config: async (flags, profiles) => {
      const load = () =>
        compose(dir, project, ['config', ...flags], {
          signal,
          profiles,
          timeoutMs: 2 * MINUTE_MS,
          ...inputOptions(runnable),
        });
      if (runnable || (await isPinnedRelease(dir))) return load();
      return loadOnce(['config', dir, project, flags, profiles, await envFileStamp(dir)], load);
    },
  });

  /** Returns undefined for a release without settings. */
  async function withSettings(
    dir: string,
    project: string,
    { signal, local }: DockerCallOptions & { local?: LocalSource | undefined },
  ): Promise<ReleaseWithSettings | undefined> {
    const release = local?.release ?? (await readReleaseSettings(dir));
    if (release === undefined) return undefined;
    const { driver, variables: store, secrets } = settings;
    if (driver === undefined)
      throw new CoveyError(
        'internal',
        `Cannot apply the settings of ${release.app} without a volume driver.`,
      );
    return openReleaseWithSettings({
      dir,
      project,
      driver,
      release,
      localVariables: local?.variables,
      store,
      secretsDirectory: secrets?.directory,
      call: { env: env(), program: settings.program, signal },
    });
  }

  /** Returns the model with `$` doubled in values, so that it can be passed to compose again. */
  async function escapedConfig(
    dir: string,
    project: string,
    options: ComposeOptions & LoadOptions,
    load = loadComposeModel,
  ): Promise<unknown> {
    const model = withoutAppliedSettings(await load(sourceOf(dir, project, options.signal), options));
    const hosts = (await isPinnedRelease(dir)) ? undefined : await readPreviewHosts(dir);
    return hosts ? toPreviewModel(model, { hosts, project, dir }) : model;
  }

  const effectiveConfig = async (dir: string, project: string, options: ComposeOptions & LoadOptions) =>
    unescapeDollars(await escapedConfig(dir, project, options));

  const config: Compose['config'] = async (dir, project, { allProfiles = false, ...options } = {}) => {
    const release = await withSettings(dir, project, options);
    if (release) return unescapeDollars((await release.declared({ ...options, allProfiles })).model);
    return allProfiles
      ? unescapeDollars(await escapedConfig(dir, project, { ...options, profiles: ['*'] }))
      : unpinModel(
          withoutPreviewNetwork(withoutSecretsAsFiles(await effectiveConfig(dir, project, options))),
        );
  };

  async function existsLocally(
    kind: 'image' | 'container',
    name: string,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    const args = [kind, 'inspect', '--format', '{{.Id}}', name];
    return (await runCommand('docker', args, { env: env(), signal, accept: [0, 1] })).exitCode === 0;
  }

  /**
   * Prepares the networks that a release's containers need. Returns the timeout for starting them in
   * milliseconds, which includes the time that compose may wait for healthy dependencies.
   */
  async function prepareStart(dir: string, project: string, { signal }: ComposeOptions): Promise<number> {
    const model = await readPinnedModel(dir);
    const owner = previewNetworkOwner(model) ?? tenantOfPinnedModel(model);
    if (owner !== undefined) await settings.joinNetwork?.(owner, signal);
    await settings.createNetworks?.(plainNetworksOf(model, project), signal);
    return startTimeoutMs(model);
  }

  /** Provides the release's files. `work` gets the model if the release has settings. */
  async function whileStarting<T>(
    dir: string,
    project: string,
    work: (runnable?: RunnableModel) => Promise<T>,
    { signal, keepSecretFiles }: DockerCallOptions & Pick<UpOptions, 'keepSecretFiles'> = {},
  ): Promise<T> {
    const release = await withSettings(dir, project, { signal });
    const start = () => (release ? release.whileStarting(work) : work());
    if (keepSecretFiles) return start();
    const model = settings.secrets && (await readPinnedModel(dir));
    const files = requiredSecretFiles(model);
    if (files.length === 0 || !settings.secrets) return start();
    return settings.secrets.withFiles(
      { dir, project, owner: tenantOfPinnedModel(model), files },
      start,
      signal,
    );
  }

  /**
   * Runs a `docker compose` command that creates or starts containers, and so needs the secrets.
   */
  const composeWithSecrets: typeof compose = (dir, project, args, options) =>
    whileStarting(
      dir,
      project,
      (runnable) => compose(dir, project, args, { ...options, ...inputOptions(runnable) }),
      options,
    );

  /** Runs a `docker compose` command that stops containers. */
  async function stopWith(
    dir: string,
    project: string,
    args: string[],
    options: ComposeOptions,
  ): Promise<void> {
    const release = await withSettings(dir, project, options);
    // Hooks may use variables, and compose needs the networks that the pinned file names.
    await (release ? composeWithSecrets : compose)(dir, project, args, options);
  }

  /** Builds the services of a model, and returns the base images of each one. */
  async function buildModel(
    { dir, project }: { dir: string; project: string },
    { model, redact }: RunnableModel,
    { services: selected, ...buildOptions }: NonNullable<Parameters<Compose['build']>[2]>,
  ): Promise<Record<string, BaseImages>> {
    const { network, alias, tenant, cgroup, newest, onLine, ...options } = buildOptions;
    const input = services.parse(model);
    const built = Object.entries(input.services).flatMap(([name, { build }]) =>
      build && (selected?.includes(name) ?? true) ? [{ name, build }] : [],
    );
    if (built.length === 0) return {};
    const baseImages = createBaseImageCollector();
    let isEndpointMissing = false;
    const onBuildLine = (line: string) => {
      isEndpointMissing ||= showsMissingBuildEndpoint(line);
      baseImages.addLine(line);
      // The peer has no buildx plugin on purpose: compose then uses its built-in BuildKit client.
      if (!line.includes('configured to build using Bake')) onLine?.(redact(line));
    };
    const commandOptions = { ...options, onLine: onBuildLine, timeoutMs: 120 * MINUTE_MS };
    // The collector needs the lines as they are, so only an error is redacted afterwards.
    const redactError = (thrown: unknown) =>
      Promise.reject(
        withRedactedMessage(isEndpointMissing ? explainMissingBuildEndpoint(thrown) : thrown, redact),
      );
    if (tenant !== undefined) {
      const builds = built.map(({ name: service }) => ({
        project,
        service,
        cgroup,
        name: alias?.(service) ?? builtImageName(project, service),
      }));
      const runOptions = {
        ...commandOptions,
        cwd: dir,
        env: { ...env(), ...tenantLoginEnv(settings, tenant) },
      };
      await buildStrictly(unescapeDollars(model), builds, runOptions, settings.buildx).catch(redactError);
    } else {
      // `compose build` has no flags for these settings, so they are added to the model.
      for (const { name, build } of built) {
        if (network !== undefined) build.network = network;
        if (alias) build.tags = [...(build.tags ?? []), alias(name)];
      }
      const args = ['build', ...(newest ? ['--pull'] : []), ...(selected ?? [])];
      await compose(dir, project, args, { ...commandOptions, input: serializeModel(input) }).catch(
        redactError,
      );
    }
    const bases: Record<string, BaseImages> = {};
    for (const { name, build } of built) {
      const recipe = await readBuildRecipe(unescapeDollars(build));
      if (recipe) bases[name] = baseImages.baseImagesOf(recipe);
    }
    return bases;
  }

  return {
    config,
    withSecrets: (dir, project, work, options) => whileStarting(dir, project, () => work(), options),

    async images(dir, project, options = {}) {
      const release = await withSettings(dir, project, options);
      const model = release ? await release.structure() : await escapedConfig(dir, project, options);
      return declaredImagesOf(unescapeDollars(model), project);
    },

    async pin(dir, project, pinOptions, { signal } = {}) {
      const { secrets } = settings;
      const toPinned = async (declared: unknown) => {
        const consumer = { dir, project, owner: pinOptions.tenant?.name };
        const withSecretMounts = secrets
          ? await withSecretsAsFiles(declared, consumer, secrets, signal)
          : declared;
        const isPreview = (await readPreviewHosts(dir)) !== undefined;
        const model = pinModel(withSecretMounts, { ...pinOptions, isPreview });
        return isPreview ? withPreviewNetwork(model) : model;
      };
      // Include the services of all profiles, because a script of the release may run one of them.
      const runnable = await (await withSettings(dir, project, { signal }))?.pin(toPinned);
      if (runnable === undefined) {
        const declared = await escapedConfig(dir, project, { signal }, loadAllProfiles);
        await writePinnedModel(dir, project, await toPinned(declared));
      }
      // If compose cannot load the pinned file, fail now, before the running release is stopped.
      await loadComposeModel(sourceOf(dir, project, signal, runnable));
    },

    async redactor(dir, project, options = {}) {
      const release = await withSettings(dir, project, options);
      return release ? release.redactor() : (text) => text;
    },

    async version({ signal } = {}) {
      const runOptions = { env: env(), signal, label: 'docker compose version' };
      const result = runCompose(settings.program, ['version', '--short'], runOptions);
      return (await result.catch((thrown) => Promise.reject(explainMissingPlugin(thrown)))).stdout.trim();
    },

    async pull(dir, project, { missing, newest, force, tenant, services: selected, ...options } = {}) {
      const { signal, onLine } = options;
      const allProfiles = options.profiles !== undefined;
      const runnable = await (await withSettings(dir, project, options))?.declared({ allProfiles });
      const declaredModel = runnable ? unescapeDollars(runnable.model) : await config(dir, project, options);
      const declared = Object.entries(services.parse(declaredModel).services);
      const toPull: { service: string; image: string }[] = [];
      for (const [service, { image, build, pull_policy: policy }] of declared) {
        if (!image || (!force && (build || policy === 'never' || policy === 'build'))) continue;
        if (selected && !selected.includes(service)) continue;
        if (!missing || !(await existsLocally('image', image, signal))) toPull.push({ service, image });
      }
      if (toPull.length === 0) return;
      const needsRegistry = tenant !== undefined || force;
      const isForced = needsRegistry || newest;
      const model = isForced
        ? withPullAlways(withoutSummary(runnable?.model ?? (await escapedConfig(dir, project, options))))
        : undefined;
      const pullOptions = {
        ...inputOptions(runnable),
        ...(isForced && { input: serializeModel(model) }),
        env: tenantLoginEnv(settings, tenant),
      };
      const pull = (names: readonly string[]) =>
        compose(dir, project, ['pull', ...names], { ...options, ...pullOptions, timeoutMs: 60 * MINUTE_MS });
      try {
        await pull(toPull.map(({ service }) => service));
        return;
      } catch (error) {
        if (needsRegistry || asCoveyError(error).code !== 'failed') throw error;
      }
      // One failed pull makes compose abort the others. Pull the images one by one, and fall back
      // to the local image if there is one.
      for (const { service, image } of toPull) {
        try {
          await pull([service]);
        } catch (error) {
          if (asCoveyError(error).code !== 'failed') throw error;
          if (declared.some(([, other]) => other.build && other.image === image)) continue;
          if (!(await existsLocally('image', image, signal))) throw error;
          onLine?.(`Cannot pull ${image}, using the local image instead`);
        }
      }
    },

    async build(dir, project, options = {}) {
      const build = (runnable: RunnableModel) => buildModel({ dir, project }, runnable, options);
      const release = await withSettings(dir, project, options);
      if (release) return release.whileBuilding(build, { allProfiles: options.profiles !== undefined });
      return build({ model: await escapedConfig(dir, project, options), redact: (text) => text });
    },

    async unchangedBuilds(dir, project, { before, signal }) {
      const inputsOf = async (each: string) => (await withSettings(each, project, { signal }))?.buildInputs();
      const [next = [], previous] = [await inputsOf(dir), await inputsOf(before)];
      return [...next].flatMap(([name, inputs]) =>
        isDeepStrictEqual(inputs, previous?.get(name)) ? [name] : [],
      );
    },

    async create(dir, project, { scale, ...options } = {}) {
      await prepareStart(dir, project, options);
      const scaling = scale ? ['--no-recreate', ...scaleArguments(scale)] : [];
      await composeWithSecrets(dir, project, ['create', '--no-build', ...scaling], {
        ...options,
        timeoutMs: 15 * MINUTE_MS,
      });
    },

    async start(dir, project, { services: selected = [], ...options } = {}) {
      const timeoutMs = await prepareStart(dir, project, options);
      await composeWithSecrets(dir, project, ['start', ...selected], { ...options, timeoutMs });
    },

    async up(dir, project, { services: selected, forceRecreate, ...options } = {}) {
      const args = upArguments({ ...options, forceRecreate });
      const commandOptions = { ...options, timeoutMs: await prepareStart(dir, project, options) };
      const start = async (runnable?: RunnableModel) => {
        // Load the model only now: compose reads secret variables into it from the secret files.
        const partialModel =
          selected &&
          serializeModel(
            selectServices(runnable?.model ?? (await escapedConfig(dir, project, options)), selected),
          );
        await compose(dir, project, args, {
          ...commandOptions,
          ...inputOptions(runnable),
          ...(partialModel && { input: partialModel }),
        });
      };
      await whileStarting(dir, project, start, options);
    },

    async scaleUp(dir, project, { scale, retained, ...options }) {
      const model = await readPinnedModel(dir);
      if (model) await writePinnedModel(dir, project, withContainerLinks(model, retained));
      const args = ['up', '--detach', '--no-build', '--no-recreate', ...scaleArguments(scale)];
      await composeWithSecrets(dir, project, args, {
        ...options,
        timeoutMs: await prepareStart(dir, project, options),
      });
    },

    async createOneOffTemplate(dir, project, { signal, profiles, ...container }) {
      await prepareStart(dir, project, { signal });
      const create = async (runnable?: RunnableModel) => {
        const full = runnable?.model ?? (await escapedConfig(dir, project, { signal, profiles }));
        const { model, args, template } = planOneOffTemplate(full, container);
        const input = inputOptions({ model, redact: runnable?.redact ?? ((text) => text) });
        await compose(dir, project, args, { signal, ...input }).catch(async (thrown: unknown) => {
          // The start fails on purpose. The error matters only if the container was not created.
          if (signal?.aborted || !(await existsLocally('container', container.name, signal))) throw thrown;
        });
        return template;
      };
      return whileStarting(dir, project, create, { signal });
    },

    async stop(dir, project, options = {}) {
      await stopWith(dir, project, ['stop'], options);
    },

    async down(dir, project, { removeVolumes = false, ...options } = {}) {
      const volumes = removeVolumes ? ['--volumes'] : [];
      await stopWith(dir, project, ['down', '--remove-orphans', ...volumes], options);
    },
  };
}
