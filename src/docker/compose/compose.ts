import path from 'node:path';
import { z } from 'zod';
import { type RunOptions, type RunOutcome, run } from '../../lib/command.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Container } from '../containers.ts';
import type { CallOptions } from '../docker-call.ts';
import { builtName } from '../images/image-name.ts';
import { withLinksOf } from '../own-names.ts';
import { previewNetworkOwner, withoutPreviewNetwork, withPreviewNetwork } from '../preview/network.ts';
import { type Bases, hearBases, readRecipe } from './bases.ts';
import { explainMissingPlugin, type LoadOptions, loadAllProfiles, loadModel } from './load-model.ts';
import type { ModelSource } from './missing-values.ts';
import { serializeModel, unescapeDollars } from './model.ts';
import { healthyInTurn } from './own-times.ts';
import { alwaysPulled, findComposeFile, isSealed, partOf, readSealed, writeSealed } from './release-files.ts';
import { filesOfSecrets, withoutSecretsAsFiles, withSecretsAsFiles } from './release-secrets.ts';
import { type DeclaredImage, imagesIn, opened, type Seal, sealed, tenantOf } from './sealed.ts';
import type { SecretFiles } from './secret-files.ts';
import { buildStrictly } from './strict-build.ts';
import { asTrial, readTrial } from './trial.ts';

export interface ComposeSettings {
  /** Folder with the operator's `config.json`, for private images. */
  dockerConfig?: string;
  socket?: string;
  /** Added to docker's environment (`https_proxy`, say); `${…}` in compose files sees it. */
  env?: Readonly<Record<string, string>>;
  /** Sees to the network of a tenant before a release of his gets or starts containers. */
  join?: (tenant: string, signal: AbortSignal | undefined) => Promise<void>;
  /** Without it external secrets are left to compose, which refuses to start their services. */
  secrets?: SecretFiles;
  /** The program that builds for tenants. Default: `docker-buildx`. */
  buildx?: string;
}

interface ComposeOptions extends CallOptions {
  onLine?: ((line: string) => void) | undefined;
}

/** Only these services, without those that they depend on; absent: all. */
interface Chosen {
  services?: readonly string[] | undefined;
}

interface OfTenant {
  /**
   * Whose app it is: images, also to build upon, come from registries alone, by his own login.
   * What is here, and what the node may read, may be another app's.
   */
  tenant?: string | undefined;
}

interface Building {
  /** Of RUN. */
  network?: string;
  /** A name for each image that no other app takes. */
  alias?: (service: string) => string;
  /** Has what a tenant's RUN starts, with its limits. */
  cgroup?: string | undefined;
  /** Asks registries for what it builds upon, though that is here. */
  newest?: boolean | undefined;
}

interface Naming {
  /** Names as version 1 of compose gave: `shop_web_1` and `shop_web`, not `shop-web-1`. */
  underscores?: boolean | undefined;
}

/**
 * `docker compose` in a release's folder, for one project. An abort ends the command with all its
 * children. Errors: `invalid` (the compose file), `unavailable` (no docker or compose), `failed`
 * with what compose said last, `timeout`, `cancelled`.
 */
export interface Compose {
  /**
   * What the repository declares, as compose normalises it (plain JSON), sealed or not. `whole`:
   * with what is behind profiles, and no word of it taken for covey's own.
   */
  config(
    dir: string,
    project: string,
    options?: ComposeOptions & Pick<LoadOptions, 'onWarning'> & { whole?: boolean },
  ): Promise<unknown>;
  /** The images of the services that `up` starts. */
  images(dir: string, project: string, options?: ComposeOptions): Promise<Record<string, DeclaredImage>>;
  /** Writes down how everybody starts the release from now on. Not for a sealed folder. */
  seal(dir: string, project: string, seal: Seal, options?: ComposeOptions): Promise<void>;
  /** Of the plugin, `2.26.1-4` say. */
  version(options?: ComposeOptions): Promise<string>;
  /**
   * Pulls what is not built, or of that the missing; `newest`: also what the compose file would
   * leave as it is. What can't be pulled but is here stays.
   */
  pull: Act<Chosen & OfTenant & { missing?: boolean | undefined; newest?: boolean | undefined }>;
  /** Builds services, and gives what of each its image is built upon. */
  build(
    dir: string,
    project: string,
    options?: ComposeOptions & Chosen & OfTenant & Building,
  ): Promise<Record<string, Bases>>;
  /** Creates networks, volumes and containers without starting them. Docker mounts the volumes. */
  create: Act;
  /** Starts existing containers, dependencies first. Errors: also `failed` where one lacks. */
  start: Act<Chosen>;
  /** Creates and starts what is not up as declared, or all `anew`; what has no service goes. */
  up: Act<Naming & Chosen & { anew?: boolean | undefined }>;
  /** Has so many containers of each service in all. Old ones stay, `staying` also later. */
  scaleUp(dir: string, project: string, options: ComposeOptions & Scaling): Promise<void>;
  /** Stops the containers and keeps them. */
  stop: Act;
  /**
   * Has the release's secrets in place while `work` starts containers of it by itself. What creates
   * or starts any here does so too.
   */
  withSecrets<T>(dir: string, project: string, work: () => Promise<T>, options?: CallOptions): Promise<T>;
  /** Removes containers and networks, and the volumes only where asked to. */
  down: Act<{ removeVolumes?: boolean }>;
}

interface Scaling {
  scale: Readonly<Record<string, number>>;
  staying: readonly Pick<Container, 'service' | 'links'>[];
}

type Act<O = object> = (dir: string, project: string, options?: ComposeOptions & O) => Promise<void>;

const MINUTE = 60_000;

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

/** What docker, compose and the scripts that call them see besides the base environment. */
export function dockerEnvironment({ dockerConfig, socket }: ComposeSettings) {
  return {
    // Compose replaces ${…} everywhere. Covey replaces this one later, so it stands for itself.
    CONTAINER: '$CONTAINER',
    // Else it would be written below DOCKER_CONFIG, which is the operator's, and may be read-only.
    BUILDX_CONFIG: '/tmp/covey-buildx',
    ...(dockerConfig === undefined ? {} : { DOCKER_CONFIG: dockerConfig }),
    ...(socket === undefined ? {} : { DOCKER_HOST: `unix://${socket}` }),
  };
}

/** What `docker login` has written for a tenant, if anything: see docs/guides/tenants.md. */
export const loginOf = (
  { dockerConfig }: Pick<ComposeSettings, 'dockerConfig'>,
  tenant: string | undefined,
): Record<string, string> =>
  tenant === undefined || dockerConfig === undefined
    ? {}
    : { DOCKER_CONFIG: path.join(dockerConfig, 'tenants', tenant) };

export function makeCompose(settings: ComposeSettings = {}): Compose {
  const env = {
    ...dockerEnvironment(settings),
    // BuildKit's attestation has the time in it, so each build would have another id.
    BUILDX_NO_DEFAULT_ATTESTATIONS: '1',
    ...settings.env,
  };

  async function compose(
    dir: string,
    project: string,
    args: string[],
    options: ComposeOptions &
      Naming &
      Pick<RunOptions, 'env' | 'input' | 'timeoutMs'> & { profiles?: readonly string[] },
  ): Promise<RunOutcome> {
    await findComposeFile(dir);
    const files = options.input === undefined ? [] : ['--project-directory', dir, '--file', '-'];
    const naming = options.underscores ? ['--compatibility'] : [];
    const profiles = (options.profiles ?? []).flatMap((name) => ['--profile', name]);
    const plain = ['--ansi', 'never', '--progress', 'plain'];
    const global = [...plain, ...naming, ...profiles, '--project-name', project, ...files];
    const about = { timeoutMs: 10 * MINUTE, ...options, env: { ...env, ...options.env }, cwd: dir };
    const label = `docker compose ${args[0]} (project ${project})`;
    return run('docker', ['compose', ...global, ...args], { ...about, label });
  }

  const sourceOf = (dir: string, project: string, signal: AbortSignal | undefined): ModelSource => ({
    dir,
    config: (flags, profiles) =>
      compose(dir, project, ['config', ...flags], { signal, profiles, timeoutMs: 2 * MINUTE }),
  });

  /** With `$` doubled in values: good to be fed to compose again. */
  async function escapedConfig(
    dir: string,
    project: string,
    options: ComposeOptions & LoadOptions,
    load = loadModel,
  ): Promise<unknown> {
    const read = await load(sourceOf(dir, project, options.signal), options);
    const hosts = (await isSealed(dir)) ? undefined : await readTrial(dir);
    return hosts ? asTrial(read, { hosts, project, dir }) : read;
  }

  const sealedConfig = async (dir: string, project: string, options: ComposeOptions & LoadOptions) =>
    unescapeDollars(await escapedConfig(dir, project, options));

  const config: Compose['config'] = async (dir, project, { whole = false, ...options } = {}) =>
    whole
      ? unescapeDollars(await escapedConfig(dir, project, { ...options, profiles: ['*'] }))
      : opened(withoutPreviewNetwork(withoutSecretsAsFiles(await sealedConfig(dir, project, options))));

  async function imageIsHere(image: string, signal: AbortSignal | undefined): Promise<boolean> {
    const args = ['image', 'inspect', '--format', '{{.Id}}', image];
    return (await run('docker', args, { env, signal, accept: [0, 1] })).exitCode === 0;
  }

  /**
   * Gets a release ready to have containers. Gives how long they may take to start, in
   * milliseconds: that may wait for healthy dependencies, whose own times count.
   */
  async function ready(dir: string, { signal }: ComposeOptions): Promise<number> {
    const read = await readSealed(dir);
    const owner = previewNetworkOwner(read) ?? tenantOf(read);
    if (owner !== undefined) await settings.join?.(owner, signal);
    return 15 * MINUTE + healthyInTurn(read);
  }

  const withSecrets: Compose['withSecrets'] = async (dir, project, work, { signal } = {}) => {
    const read = settings.secrets && (await readSealed(dir));
    const files = filesOfSecrets(read);
    if (files.length === 0 || !settings.secrets) return work();
    return settings.secrets.during({ dir, project, owner: tenantOf(read), files }, work, signal);
  };

  /** `docker compose`, where it creates or starts containers. */
  const bring: typeof compose = (dir, project, args, options) =>
    withSecrets(dir, project, () => compose(dir, project, args, options), options);

  return {
    config,
    withSecrets,

    images: async (dir, project, options = {}) =>
      imagesIn(await sealedConfig(dir, project, options), project),

    async seal(dir, project, seal, { signal } = {}) {
      // Services behind a profile too: a script of the release may run one of them by hand.
      const all = await escapedConfig(dir, project, { signal }, loadAllProfiles);
      const release = { dir, project, owner: seal.tenant?.name };
      const { secrets } = settings;
      const read = secrets ? await withSecretsAsFiles(all, release, secrets, signal) : all;
      const isTrial = (await readTrial(dir)) !== undefined;
      const model = sealed(read, { ...seal, isTrial });
      await writeSealed(dir, project, isTrial ? withPreviewNetwork(model) : model);
      // If compose cannot load it, that must show before the running release is stopped.
      await loadModel(sourceOf(dir, project, signal));
    },

    async version({ signal } = {}) {
      const asked = { env, signal, label: 'docker compose version' };
      const found = run('docker', ['compose', 'version', '--short'], asked);
      return (await found.catch((thrown) => Promise.reject(explainMissingPlugin(thrown)))).stdout.trim();
    },

    async pull(dir, project, { missing = false, newest, tenant, services: chosen, ...options } = {}) {
      const { signal, onLine } = options;
      const declared = Object.entries(services.parse(await config(dir, project, options)).services);
      const wanted: { service: string; image: string }[] = [];
      for (const [service, { image, build, pull_policy: policy }] of declared) {
        if (!image || build || policy === 'never' || policy === 'build') continue;
        if (chosen && !chosen.includes(service)) continue;
        if (!missing || !(await imageIsHere(image, signal))) wanted.push({ service, image });
      }
      if (wanted.length === 0) return;
      const isTenants = tenant !== undefined;
      const isForced = isTenants || newest;
      const read = isForced ? alwaysPulled(await escapedConfig(dir, project, options)) : undefined;
      const how = { ...(isForced && { input: serializeModel(read) }), env: loginOf(settings, tenant) };
      const pull = (names: readonly string[]) =>
        compose(dir, project, ['pull', ...names], { ...options, ...how, timeoutMs: 60 * MINUTE });
      try {
        await pull(wanted.map(({ service }) => service));
        return;
      } catch (error) {
        if (isTenants || asCoveyError(error).code !== 'failed') throw error;
      }
      // One of them failed, and compose gives up the others with it: which may be done without?
      for (const { service, image } of wanted) {
        try {
          await pull([service]);
        } catch (error) {
          if (asCoveyError(error).code !== 'failed' || !(await imageIsHere(image, signal))) throw error;
          onLine?.(`Cannot pull ${image}, using the local image instead`);
        }
      }
    },

    async build(dir, project, { services: chosen, ...how } = {}) {
      const { network, alias, tenant, cgroup, newest, onLine, ...options } = how;
      const read = await escapedConfig(dir, project, options);
      const input = services.parse(read);
      const built = Object.entries(input.services).flatMap(([name, { build }]) =>
        build && (chosen?.includes(name) ?? true) ? [{ name, build }] : [],
      );
      if (built.length === 0) return {};
      const heard = hearBases();
      const hear = (line: string) => {
        heard.line(line);
        // The peer has no buildx plugin on purpose: compose then uses its built-in BuildKit client.
        if (!line.includes('configured to build using Bake')) onLine?.(line);
      };
      const bounds = { ...options, onLine: hear, timeoutMs: 120 * MINUTE };
      if (tenant !== undefined) {
        const wanted = built.map(({ name: service }) => ({
          project,
          service,
          cgroup,
          name: alias?.(service) ?? builtName(project, service),
        }));
        const about = { ...bounds, cwd: dir, env: { ...env, ...loginOf(settings, tenant) } };
        await buildStrictly(unescapeDollars(read), wanted, about, settings.buildx);
      } else {
        // `compose build` has no option for most of it, so it goes into the file.
        for (const { name, build } of built) {
          if (network !== undefined) build.network = network;
          if (alias) build.tags = [...(build.tags ?? []), alias(name)];
        }
        const args = ['build', ...(newest ? ['--pull'] : []), ...(chosen ?? [])];
        await compose(dir, project, args, { ...bounds, input: serializeModel(input) });
      }
      const bases: Record<string, Bases> = {};
      for (const { name, build } of built) {
        const recipe = await readRecipe(unescapeDollars(build));
        if (recipe) bases[name] = heard.of(recipe);
      }
      return bases;
    },

    async create(dir, project, options = {}) {
      await ready(dir, options);
      await bring(dir, project, ['create', '--no-build'], { ...options, timeoutMs: 15 * MINUTE });
    },

    async start(dir, project, { services: chosen = [], ...options } = {}) {
      const timeoutMs = await ready(dir, options);
      await bring(dir, project, ['start', ...chosen], { ...options, timeoutMs });
    },

    async up(dir, project, { services: chosen, anew, ...options } = {}) {
      const how = anew ? ['--force-recreate'] : [];
      const args = ['up', '--detach', '--no-build', '--remove-orphans', ...how];
      const bounds = { ...options, timeoutMs: await ready(dir, options) };
      const start = async () => {
        // Compose writes secret variables into it, from the files that are there by now.
        const part = chosen && serializeModel(partOf(await escapedConfig(dir, project, options), chosen));
        await compose(dir, project, args, { ...bounds, ...(part && { input: part }) });
      };
      await withSecrets(dir, project, start, options);
    },

    async scaleUp(dir, project, { scale, staying, ...options }) {
      const read = await readSealed(dir);
      if (read) await writeSealed(dir, project, withLinksOf(read, staying));
      const counts = Object.entries(scale).flatMap(([service, count]) => ['--scale', `${service}=${count}`]);
      const args = ['up', '--detach', '--no-build', '--no-recreate', ...counts];
      await bring(dir, project, args, { ...options, timeoutMs: await ready(dir, options) });
    },

    async stop(dir, project, options = {}) {
      await compose(dir, project, ['stop'], options);
    },

    async down(dir, project, { removeVolumes = false, ...options } = {}) {
      const volumes = removeVolumes ? ['--volumes'] : [];
      await compose(dir, project, ['down', '--remove-orphans', ...volumes], options);
    },
  };
}
