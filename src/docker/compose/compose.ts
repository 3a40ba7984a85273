import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { ProjectModel } from '../../app/compose/model.ts';
import { baseEnvironment, type CommandResult, runCommand } from '../../lib/command.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { explainKilledBuild } from '../../lib/out-of-memory.ts';
import type { Container } from '../containers.ts';
import type { DockerCallOptions } from '../docker-call.ts';
import { builtImageName } from '../images/image-name.ts';
import type { NetworkApi } from '../networks.ts';
import { type OfflineProject, offlineProjectOf } from '../offline/model.ts';
import { withPreviewNetwork } from '../preview/network.ts';
import { withContainerLinks } from '../scoped-names.ts';
import {
  type BaseImages,
  createBaseImageCollector,
  readBuildRecipe,
  writePinnedDockerfile,
} from './base-images.ts';
import { explainMissingBuildEndpoint, showsMissingBuildEndpoint } from './build-endpoint.ts';
import { explainMissingPlugin, type LoadOptions } from './load-model.ts';
import { withoutMisleadingNotices } from './misleading-notices.ts';
import { serializeModel, unescapeDollars } from './model.ts';
import { type OneOffContainer, type OneOffTemplate, planOneOffTemplate } from './one-off.ts';
import type {
  BuildableModel,
  ComposeRunOptions,
  OpenedRelease,
  ReleaseSource,
  RunCompose,
  RunnableModel,
} from './opened-release.ts';
import {
  type DeclaredImage,
  declaredImagesOf,
  type PinOptions,
  pinModel,
  tenantOfPinnedModel,
} from './pinned.ts';
import { managedNetworksOf, plainNetworksOf } from './plain-networks.ts';
import { openPlainRelease } from './plain-release.ts';
import { readPreviewMarker } from './preview.ts';
import { runCompose } from './program.ts';
import {
  findComposeFile,
  readPinnedModel,
  selectServices,
  withPullAlways,
  writePinnedModel,
} from './release-files.ts';
import { requiredSecretFiles, withSecretsAsFiles } from './release-secrets.ts';
import { readReleaseModel, readReleaseSettings } from './release-settings.ts';
import type { SecretFiles } from './secret-files.ts';
import { withRedactedMessage } from './settings/redact.ts';
import { type LocalSource, openReleaseWithSettings, withoutSummary } from './settings/releases.ts';
import type { VariableStore } from './settings/value-files.ts';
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
   * Prepares a network that a release shares with Caddy, before its containers are created or started.
   */
  joinNetwork?: (network: string, signal: AbortSignal | undefined) => Promise<void>;
  /** Prepares the network of an isolated copy or an offline preview, at the same times. */
  prepareOffline?: (
    project: string,
    offline: OfflineProject,
    signal: AbortSignal | undefined,
  ) => Promise<void>;
  /** May create networks of a release before compose does. */
  createNetworks?: NetworkApi['createPlainNetworks'];
  /** Runs the relays of a project's links, at the same times and after `createNetworks`. */
  prepareLinks?: (
    project: string,
    model: ProjectModel | undefined,
    signal: AbortSignal | undefined,
  ) => Promise<void>;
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
  /** Image name -> the digest to pull instead of its tag. The tag on the node does not change. */
  digests?: Readonly<Record<string, string>> | undefined;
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
  /** Base image -> the digest to build on instead of its tag. */
  digests?: BaseImages | undefined;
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
  ): Promise<ProjectModel>;
  /**
   * Returns the variables that fill `${…}` in a release, without reading a compose file. `builtIn` has
   * the names that compose may take from its own environment instead.
   */
  values(
    dir: string,
    project: string,
    options?: DockerCallOptions,
  ): Promise<{ values: ReadonlyMap<string, string>; builtIn: string[] }>;
  /** Returns the files and the model of a release with settings, or undefined for any other. */
  source(dir: string, project: string, options?: DockerCallOptions): Promise<ReleaseSource | undefined>;
  /** Returns the images of the services that `up` starts. */
  images(dir: string, project: string, options?: ComposeOptions): Promise<Record<string, DeclaredImage>>;
  /**
   * Writes the pinned compose file, which every later start of the release uses. The release must
   * not be pinned yet. With `willStart`, its proxy networks are prepared now, and not while requests are held.
   */
  pin(
    dir: string,
    project: string,
    pinOptions: PinOptions,
    options?: ComposeOptions & { willStart?: boolean },
  ): Promise<void>;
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
  up: ComposeCommand<Pick<ComposeRunOptions, 'underscores'> & ServiceSelection & UpOptions>;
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

type FileOptions = ComposeRunOptions & Pick<UpOptions, 'keepSecretFiles'> & { isStop?: boolean };

type ComposeCommand<O = object> = (
  dir: string,
  project: string,
  options?: ComposeOptions & O,
) => Promise<void>;

/** Returns the directory that has the operator's registry logins at this moment. */
const operatorDockerConfig = ({ dockerConfig, clusterDockerConfig }: ComposeSettings): string | undefined =>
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
 * without a tenant. See docs/reference/tenants.md.
 */
export const tenantLoginEnv = (
  { dockerConfig }: Pick<ComposeSettings, 'dockerConfig'>,
  tenant: string | undefined,
): Record<string, string> =>
  tenant === undefined || dockerConfig === undefined
    ? {}
    : { DOCKER_CONFIG: path.join(dockerConfig, 'tenants', tenant) };

/** Returns the directory with the `config.json` whose logins a tenant or the node uses to pull. */
export const loginDirectoryOf = (settings: ComposeSettings, tenant: string | undefined): string | undefined =>
  tenantLoginEnv(settings, tenant).DOCKER_CONFIG ?? operatorDockerConfig(settings);

export function createCompose(settings: ComposeSettings = {}): Compose {
  const env = () => ({
    ...dockerEnvironment(settings),
    // BuildKit's attestation contains a timestamp, so each build would get a different image ID.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1',
    // Only the attestation uses the git metadata, which takes seven git processes per service.
    BUILDX_GIT_INFO: 'false',
    ...settings.env,
  });

  function compose(
    { dir, project, flags }: { dir: string; project: string; flags: readonly string[] },
    args: string[],
    options: ComposeRunOptions,
  ): Promise<CommandResult> {
    const files = options.input === undefined ? [] : ['--project-directory', dir, '--file', '-'];
    const naming = options.underscores ? ['--compatibility'] : [];
    const profiles = (options.profiles ?? []).flatMap((name) => ['--profile', name]);
    const plain = ['--ansi', 'never', '--progress', 'plain'];
    const global = [...plain, ...naming, ...profiles, '--project-name', project, ...files, ...flags];
    const runOptions = { timeoutMs: 10 * MINUTE_MS, ...options, env: { ...env(), ...options.env }, cwd: dir };
    const label = `docker compose ${args[0]} (project ${project})`;
    const onLine = options.onLine && withoutMisleadingNotices(options.onLine);
    return runCompose(settings.program, [...global, ...args], { ...runOptions, onLine, label });
  }

  /** Opens a release for one call. Nothing else in this file depends on whether it has settings. */
  async function open(
    dir: string,
    project: string,
    options: DockerCallOptions & LoadOptions & { local?: LocalSource | undefined },
  ): Promise<OpenedRelease> {
    const { signal, profiles, local } = options;
    const release = local?.release ?? (await readReleaseSettings(dir));
    const call = { env: env(), program: settings.program, signal };
    if (release === undefined) {
      const run: RunCompose = async (args, runOptions) => {
        await findComposeFile(dir);
        return compose({ dir, project, flags: [] }, args, runOptions);
      };
      return openPlainRelease({ dir, project, run, call }, options);
    }
    const { driver, variables: store, secrets } = settings;
    if (driver === undefined)
      throw new CoveyError(
        'internal',
        `Cannot apply the settings of ${release.app} without a volume driver.`,
      );
    return openReleaseWithSettings({
      dir,
      project,
      // The model is complete, so `.env` must not configure compose.
      run: (args, runOptions) =>
        compose({ dir, project, flags: ['--env-file', '/dev/null'] }, args, runOptions),
      profiles,
      driver,
      release,
      localVariables: local?.variables,
      store,
      secretsDirectory: secrets?.directory,
      call,
    });
  }

  async function existsLocally(
    kind: 'image' | 'container',
    name: string,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    const args = [kind, 'inspect', '--format', '{{.Id}}', name];
    return (await runCommand('docker', args, { env: env(), signal, accept: [0, 1] })).exitCode === 0;
  }

  async function joinProxyNetworks(model: ProjectModel | undefined, project: string, signal?: AbortSignal) {
    for (const network of managedNetworksOf(model, project)) await settings.joinNetwork?.(network, signal);
  }

  /**
   * Prepares the networks that a release's containers need. Returns the timeout for starting them in
   * milliseconds, which includes the time that compose may wait for healthy dependencies.
   */
  async function prepareStart(dir: string, project: string, { signal }: ComposeOptions): Promise<number> {
    const model = await readPinnedModel(dir);
    const offline = offlineProjectOf(model);
    if (offline) await settings.prepareOffline?.(project, offline, signal);
    await joinProxyNetworks(model, project, signal);
    const { hasFixedAddresses } = await readReleaseModel(dir);
    await settings.createNetworks?.(plainNetworksOf(model, project), {
      hasFixedRange: hasFixedAddresses,
      signal,
    });
    await settings.prepareLinks?.(project, model, signal);
    return startTimeoutMs(model);
  }

  /** Provides the release's files while `work` creates, starts or stops its containers. */
  async function withFiles<T>(
    dir: string,
    project: string,
    work: (runnable: RunnableModel) => Promise<T>,
    { keepSecretFiles, isStop, ...options }: FileOptions = {},
  ): Promise<T> {
    const release = await open(dir, project, options);
    const start = () => release.whileStarting(work);
    if (keepSecretFiles || (isStop && !release.needsFilesToStop)) return start();
    const model = settings.secrets && (await readPinnedModel(dir));
    const files = requiredSecretFiles(model);
    if (files.length === 0 || !settings.secrets) return start();
    return settings.secrets.withFiles(
      { dir, project, owner: tenantOfPinnedModel(model), files },
      start,
      options.signal,
    );
  }

  /** Runs a `docker compose` command that creates, starts or stops containers. */
  const runWithFiles = (dir: string, project: string, args: string[], options: FileOptions) =>
    withFiles(dir, project, ({ run }) => run(args, options), options);

  /** Builds the services of a model, and returns the base images of each one. */
  async function buildModel(
    { dir, project }: { dir: string; project: string },
    { model, redact, run }: BuildableModel,
    { services: selected, ...buildOptions }: NonNullable<Parameters<Compose['build']>[2]>,
  ): Promise<Record<string, BaseImages>> {
    const { network, alias, tenant, cgroup, newest, digests, onLine, ...options } = buildOptions;
    const input = structuredClone(model);
    const built = Object.entries(input.services).flatMap(([name, { build }]) =>
      build && (selected?.includes(name) ?? true) ? [{ name, build }] : [],
    );
    if (built.length === 0) return {};
    const recipes = await Promise.all(built.map(({ build }) => readBuildRecipe(unescapeDollars(build))));
    await using stack = new AsyncDisposableStack();
    if (digests) {
      const directory = await mkdtemp(path.join(tmpdir(), 'covey-build-'));
      stack.defer(() => rm(directory, { recursive: true, force: true }));
      for (const { build } of built) {
        const dockerfile = await writePinnedDockerfile(unescapeDollars(build), digests, directory);
        if (dockerfile) Object.assign(build, { dockerfile, dockerfile_inline: undefined });
      }
    }
    const baseImages = createBaseImageCollector();
    let isEndpointMissing = false;
    const onBuildLine = (line: string) => {
      isEndpointMissing ||= showsMissingBuildEndpoint(line);
      baseImages.addLine(line);
      onLine?.(redact(line));
    };
    const commandOptions = { ...options, onLine: onBuildLine, timeoutMs: 120 * MINUTE_MS };
    // The collector needs the lines as they are, so only an error is redacted afterwards.
    const redactError = (thrown: unknown) =>
      Promise.reject(
        withRedactedMessage(
          isEndpointMissing ? explainMissingBuildEndpoint(thrown) : explainKilledBuild(thrown),
          redact,
        ),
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
      await buildStrictly(unescapeDollars(input), builds, runOptions, settings.buildx).catch(redactError);
    } else {
      // `compose build` has no flags for these settings, so they are added to the model.
      for (const { name, build } of built) {
        if (network !== undefined) build.network = network;
        // A build could otherwise change the cache mounts of other apps, and so their next images.
        build.args = { BUILDKIT_CACHE_MOUNT_NS: project, ...build.args };
        if (alias) build.tags = [...(build.tags ?? []), alias(name)];
      }
      const args = ['build', ...(newest ? ['--pull'] : []), ...(selected ?? [])];
      await run(args, { ...commandOptions, input: serializeModel(input) }).catch(redactError);
    }
    const bases: Record<string, BaseImages> = {};
    for (const [index, { name }] of built.entries()) {
      const recipe = recipes[index];
      if (recipe) bases[name] = baseImages.baseImagesOf(recipe);
    }
    return bases;
  }

  return {
    async config(dir, project, { allProfiles = false, fromSource = false, ...options } = {}) {
      const release = await open(dir, project, options);
      return (await release.declared({ allProfiles, fromSource })).config;
    },

    values: async (dir, project, options = {}) => ({
      values: await (await open(dir, project, options)).values(),
      builtIn: [
        ...Object.keys({ ...baseEnvironment, ...env() }),
        'PWD',
        'DOCKER_CONFIG',
        'COMPOSE_PROJECT_NAME',
      ],
    }),

    source: async (dir, project, options = {}) => await (await open(dir, project, options)).source?.(),

    withSecrets: (dir, project, work, options) => withFiles(dir, project, () => work(), options),

    async images(dir, project, options = {}) {
      const release = await open(dir, project, options);
      return declaredImagesOf(unescapeDollars(await release.structure()), project);
    },

    async pin(dir, project, pinOptions, { signal, willStart } = {}) {
      const { secrets } = settings;
      const release = await open(dir, project, { signal });
      await release.pin(async (declared) => {
        const consumer = { dir, project, owner: pinOptions.tenant?.name };
        const withSecretMounts = secrets
          ? await withSecretsAsFiles(declared, consumer, secrets, signal)
          : declared;
        const preview = await readPreviewMarker(dir);
        const model = pinModel(withSecretMounts, { ...pinOptions, isPreview: preview !== undefined });
        return preview ? withPreviewNetwork(model, preview.offline) : model;
      });
      if (willStart) await joinProxyNetworks(await readPinnedModel(dir), project, signal);
    },

    redactor: async (dir, project, options = {}) => (await open(dir, project, options)).redactor(),

    async version({ signal } = {}) {
      const runOptions = { env: env(), signal, label: 'docker compose version' };
      const result = runCompose(settings.program, ['version', '--short'], runOptions);
      return (await result.catch((thrown) => Promise.reject(explainMissingPlugin(thrown)))).stdout.trim();
    },

    async pull(
      dir,
      project,
      { missing, newest, force, digests = {}, tenant, services: selected, ...options } = {},
    ) {
      const { signal, onLine } = options;
      const release = await open(dir, project, options);
      const { config, load, run } = await release.declared();
      const declared = Object.entries(config.services);
      const toPull: { service: string; image: string }[] = [];
      for (const [service, { image, build, pull_policy: policy }] of declared) {
        if (!image || (!force && (build || policy === 'never' || policy === 'build'))) continue;
        if (selected && !selected.includes(service)) continue;
        if (!missing || !(await existsLocally('image', image, signal))) toPull.push({ service, image });
      }
      if (toPull.length === 0) return;
      const needsRegistry =
        tenant !== undefined || force || toPull.some(({ image }) => Object.hasOwn(digests, image));
      const isForced = needsRegistry || newest;
      const pullOptions = {
        ...(isForced && { input: serializeModel(withPullAlways(withoutSummary(await load()), digests)) }),
        env: tenantLoginEnv(settings, tenant),
        timeoutMs: 60 * MINUTE_MS,
      };
      const pull = (names: readonly string[]) => run(['pull', ...names], { ...options, ...pullOptions });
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
      const release = await open(dir, project, options);
      return release.whileBuilding((buildable) => buildModel({ dir, project }, buildable, options));
    },

    async unchangedBuilds(dir, project, { before, signal }) {
      const inputsOf = async (each: string) => (await open(each, project, { signal })).buildInputs();
      const [next, previous] = [await inputsOf(dir), await inputsOf(before)];
      return [...next].flatMap(([name, inputs]) =>
        isDeepStrictEqual(inputs, previous.get(name)) ? [name] : [],
      );
    },

    async create(dir, project, { scale, ...options } = {}) {
      await prepareStart(dir, project, options);
      const scaling = scale ? ['--no-recreate', ...scaleArguments(scale)] : [];
      await runWithFiles(dir, project, ['create', '--no-build', ...scaling], {
        ...options,
        timeoutMs: 15 * MINUTE_MS,
      });
    },

    async start(dir, project, { services: selected = [], ...options } = {}) {
      const timeoutMs = await prepareStart(dir, project, options);
      await runWithFiles(dir, project, ['start', ...selected], { ...options, timeoutMs });
    },

    async up(dir, project, { services: selected, forceRecreate, ...options } = {}) {
      const args = upArguments({ ...options, forceRecreate });
      const commandOptions = { ...options, timeoutMs: await prepareStart(dir, project, options) };
      const start = async ({ load, run }: RunnableModel) => {
        // Load the model only now: compose reads secret variables into it from the secret files.
        const partialModel = selected && serializeModel(selectServices(await load(), selected));
        await run(args, { ...commandOptions, ...(partialModel && { input: partialModel }) });
      };
      await withFiles(dir, project, start, options);
    },

    async scaleUp(dir, project, { scale, retained, ...options }) {
      const model = await readPinnedModel(dir);
      if (model) await writePinnedModel(dir, project, withContainerLinks(model, retained));
      const args = ['up', '--detach', '--no-build', '--no-recreate', ...scaleArguments(scale)];
      await runWithFiles(dir, project, args, {
        ...options,
        timeoutMs: await prepareStart(dir, project, options),
      });
    },

    async createOneOffTemplate(dir, project, { signal, profiles, ...container }) {
      await prepareStart(dir, project, { signal });
      const create = async ({ load, run }: RunnableModel) => {
        const { model, args, template } = planOneOffTemplate(await load(), container);
        const input = serializeModel(withoutSummary(model));
        await run(args, { signal, input }).catch(async (thrown: unknown) => {
          // The start fails on purpose. The error matters only if the container was not created.
          if (signal?.aborted || !(await existsLocally('container', container.name, signal))) throw thrown;
        });
        return template;
      };
      return withFiles(dir, project, create, { signal, profiles });
    },

    async stop(dir, project, options = {}) {
      await runWithFiles(dir, project, ['stop'], { ...options, isStop: true });
    },

    async down(dir, project, { removeVolumes = false, ...options } = {}) {
      const volumes = removeVolumes ? ['--volumes'] : [];
      await runWithFiles(dir, project, ['down', '--remove-orphans', ...volumes], {
        ...options,
        isStop: true,
      });
    },
  };
}
