import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dump } from 'js-yaml';
import { createCompose } from '../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../src/docker/engine.ts';
import {
  type ConversionSite,
  convertDatabase,
  findConversions,
} from '../../src/engine/actions/databases/convert.ts';
import { runCommand } from '../../src/lib/command.ts';
import { isDirectory } from '../../src/lib/files.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { pollUntil } from '../../src/lib/retry.ts';
import { ensureImage } from '../real-apps/images.ts';
import { dockerTools } from './docker-tools.ts';

/** The compose definition of the service `db`. Its volumes are named `data` and `home`. */
export interface DatabaseService {
  image: string;
  volumes: string[];
  environment?: Record<string, string>;
  command?: string[];
  /** Each secret is the file `pathOf(NAME)`. */
  secrets?: string[];
  user?: string;
}

export type DatabaseHost = Awaited<ReturnType<typeof createDatabaseHost>>;

const docker = async (...args: string[]) => (await runCommand('docker', args, { timeoutMs: 600_000 })).stdout;

/** Provides the image of a major version, and returns its tag. */
export const postgresImage = (major: 15 | 17 | 18): Promise<string> =>
  ensureImage(major === 17 ? 'postgres' : `postgres-${major}`);

/** Runs a database on the host's Docker, with plain directories in place of covey's volumes. */
export async function createDatabaseHost(project: string) {
  const root = await mkdtemp(join(tmpdir(), 'covey-databases-'));
  const engine = createDockerEngine();
  const compose = createCompose({ dockerConfig: (await dockerTools()).dockerConfig });
  const container = `${project}-server`;
  const pathOf = (volume: string) => join(root, `${project}_${volume}`);
  await mkdir(pathOf('data'));

  async function releaseOf(name: string, service: DatabaseService) {
    const folder = join(root, name);
    await mkdir(folder, { recursive: true });
    const secrets = Object.fromEntries((service.secrets ?? []).map((each) => [each, { file: pathOf(each) }]));
    await writeFile(
      join(folder, 'compose.yaml'),
      dump({ services: { db: service }, volumes: { data: {}, home: {} }, secrets }).replaceAll('$', '$$$$'),
    );
    return { folder, project, images: { db: (await engine.imageId(service.image)) ?? '' } };
  }

  const siteWith = (overrides: Partial<ConversionSite>): ConversionSite => ({
    engine,
    project,
    tenant: undefined,
    signal: new AbortController().signal,
    directoryOf: async (volume) => ((await isDirectory(join(root, volume))) ? join(root, volume) : undefined),
    provideVolume: async (volume) => {
      await mkdir(join(root, volume), { recursive: true });
      return join(root, volume);
    },
    onPhase: async () => undefined,
    ...overrides,
  });

  const find = async (old: DatabaseService, next: DatabaseService, site = siteWith({})) =>
    findConversions(site, compose, {
      running: await releaseOf('old', old),
      next: await releaseOf('new', next),
    });

  return {
    container,
    pathOf,
    find,

    /** Starts the service as Compose would, and waits until `ready` succeeds in it. */
    async start(service: DatabaseService, ready = ['pg_isready', '--host', '127.0.0.1']): Promise<void> {
      const { image, volumes, environment = {}, command = [], secrets = [], user } = service;
      const options = [
        ...volumes.flatMap((each) => ['--volume', each.startsWith('/') ? each : pathOf(each)]),
        ...secrets.flatMap((name) => ['--volume', `${pathOf(name)}:/run/secrets/${name}:ro`]),
        ...Object.entries(environment).flatMap(([name, value]) => ['--env', `${name}=${value}`]),
        ...(user ? ['--user', user] : []),
      ];
      await docker(
        'run',
        '--detach',
        '--name',
        container,
        '--network',
        'none',
        ...options,
        image,
        ...command,
      );
      await pollUntil(
        async () => {
          if ((await engine.container(container))?.state === 'running')
            return (await engine.exec(container, ready)).exitCode === 0;
          throw new Error(`The server has exited: ${await engine.logs(container, { lines: 20 })}`);
        },
        { intervalMs: 200 },
        new AbortController().signal,
      );
    },

    async stop(graceSeconds = 300): Promise<void> {
      await engine.stopContainer(container, { graceSeconds });
      await engine.removeContainer(container, { anonymousVolumes: true });
    },

    /** Runs a psql script, and returns its output. `connection` is a connection string. */
    async sql(script: string, connection = 'user=postgres'): Promise<string> {
      const argv = ['psql', '-XqAt', '-v', 'ON_ERROR_STOP=1', connection];
      const { exitCode, stdout, stderr } = await engine.exec(container, argv, {
        input: script,
        timeoutMs: 600_000,
      });
      if (exitCode !== 0) throw new Error(stderr);
      return (stdout + stderr).trim();
    },

    /** Converts the data of the stopped server, and returns the warnings. */
    async convert(
      old: DatabaseService,
      next: DatabaseService,
      overrides: Partial<ConversionSite> = {},
    ): Promise<Problem[]> {
      const site = siteWith(overrides);
      const [conversion] = await find(old, next, site);
      if (conversion === undefined) throw new Error('The data needs no conversion.');
      return convertDatabase(site, conversion);
    },

    helpers: async () => (await engine.containers({ project })).map(({ name }) => name),

    async remove(): Promise<void> {
      await engine.removeContainer(container, { force: true, anonymousVolumes: true });
      await rm(root, { recursive: true });
    },
  };
}
