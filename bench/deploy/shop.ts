import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { build } from '../../lab/host/build.ts';
import { requestSite, type SiteRequest } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import { root } from '../../lab/settings.ts';
import type { DrillTarget } from '../../src/drill/connections/client.ts';
import { dockerTools } from '../../test/support/docker-tools.ts';
import { type BenchContext, NODES, removeApp, waitForCommand } from '../cutover/app.ts';
import { execOn, type StepTimes, stepTimesOf } from '../cutover/commands.ts';
import { INSTALLED_CLI } from '../operator.ts';

const SOURCE = join(root, 'bench/deploy/shop');
const DATABASE_IMAGE = 'postgres:covey-bench';
const PUBLISHED_PORT = 18_090;

/** A running copy of the project in `shop/`: a web service and PostgreSQL. */
export interface Shop {
  targets: readonly DrillTarget[];
  /** Changes one line of the web service. A version that starts with `broken` exits at once. */
  edit(version: string): Promise<void>;
  /** Returns the version that the site serves, or undefined if the request fails. */
  version(): Promise<string | undefined>;
}

export interface ComposeShop extends Shop {
  /** Runs a shell script in the project's directory on its node. */
  run(script: string): Promise<void>;
}

export interface CoveyShop extends Shop {
  name: string;
  /** Runs the CLI in the project's directory. */
  covey(args: readonly string[], options?: { mustFail: boolean }): Promise<StepTimes>;
}

export async function provideDatabaseImage(): Promise<void> {
  await build({ tag: DATABASE_IMAGE, recipe: 'bench', context: join(root, 'test/real-apps/postgres/image') });
  await lab.copyImageToMachines(DATABASE_IMAGE);
}

const sourceOf = async (version: string): Promise<string> =>
  (await readFile(join(SOURCE, 'web.pl'), 'utf8')).replace("'first'", `'${version}'`);

const versionAt = (site: Omit<SiteRequest, 'path'>): Promise<string | undefined> =>
  requestSite({ ...site, path: '/version', within: 60_000 }).then(
    ({ status, body }) => (status === 200 ? body : undefined),
    () => undefined, // The site is down for the moment.
  );

/** `mountedFiles` is the number of source files to add. If there are any, the web service mounts its project. */
export type ShopContext = BenchContext & { mountedFiles: number };

/** A shell script that adds `$1` files to the project in the working directory, and mounts it. */
const MOUNT_PROJECT = String.raw`[ "$1" != 0 ] || exit 0
perl -e 'mkdir "lib"; for (1..$ARGV[0]) { my $dir = "lib/m" . int($_ / 30); mkdir $dir; open my $file, ">", "$dir/$_.pm" or die; print $file "# module $_\n" x 100 }' "$1"
echo lib >.dockerignore
echo 'services: {web: {volumes: [".:/srv"]}}' >compose.override.yaml`;

/** Starts the project with plain Compose on the first node. Clients use its published port. */
export async function startComposeShop({ cleanup, signal, mountedFiles }: ShopContext): Promise<ComposeShop> {
  const [node] = NODES;
  const directory = '/root/bench-compose';
  const run = async (script: string, ...args: string[]) => {
    await execOn(node, ['sh', '-ec', `mkdir -p ${directory}; cd ${directory}; ${script}`, 'sh', ...args]);
  };
  const write = (file: string, text: string) => run('printf %s "$2" > "$1"', file, text);
  for (const file of ['Dockerfile', 'compose.yaml', 'web.pl'])
    await write(file, await readFile(join(SOURCE, file), 'utf8'));
  await run(MOUNT_PROJECT, `${mountedFiles}`);
  cleanup.add(() => run(`docker compose down --volumes --rmi local; rm -r ${directory}`));
  await run('docker compose up --detach --build');
  await waitForCommand(node, ['curl', '-sf', `http://127.0.0.1:${PUBLISHED_PORT}/`], signal);
  const address = await lab.address(node);
  const site = { scheme: 'http', host: 'compose.lab', path: '/' } as const;
  return {
    targets: [{ node, address, port: PUBLISHED_PORT, site }],
    edit: async (version) => write('web.pl', await sourceOf(version)),
    version: () => versionAt({ via: address, port: PUBLISHED_PORT, host: site.host }),
    run,
  };
}

/** Deploys the project to the first node with `covey up`. The CLI runs on this machine, as on a laptop. */
export async function startCoveyShop(
  name: string,
  flags: string[],
  context: ShopContext,
): Promise<CoveyShop> {
  const { cleanup, signal } = context;
  const [master, slave, third] = NODES;
  const home = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  cleanup.add(() => rm(home, { recursive: true }));
  const directory = join(home, name);
  await cp(SOURCE, directory, { recursive: true });
  await execa('sh', ['-ec', MOUNT_PROJECT, 'sh', `${context.mountedFiles}`], { cwd: directory });
  const env = await cliEnvironment(home, third);
  const covey: CoveyShop['covey'] = async (args, { mustFail } = { mustFail: false }) => {
    const options = { cwd: directory, env, extendEnv: false, reject: false, cancelSignal: signal };
    const { failed, stdout, stderr } = await execa(
      process.execPath,
      [INSTALLED_CLI, ...args, '--json'],
      options,
    );
    if (failed !== mustFail)
      throw new Error(`Unexpected result of covey ${args.join(' ')}: ${stdout}\n${stderr}`);
    return stepTimesOf(stdout);
  };
  await removeApp(name, name);
  cleanup.add(() => removeApp(name, name));
  const host = `${name}.lab`;
  await covey([
    'up',
    '--domain',
    `${host}=web:8000`,
    '--master',
    master,
    '--replica',
    slave,
    ...flags,
    '--yes',
  ]);
  const visit = ['curl', '-sfk', '--max-time', '3', '--resolve', `${host}:443:127.0.0.1`, `https://${host}/`];
  await waitForCommand(master, visit, signal);
  const caFile = '/data/caddy/pki/authorities/local/root.crt';
  const ca = await execOn(master, ['docker', 'exec', 'covey-caddy', 'cat', caFile]);
  const site = { scheme: 'https', host, path: '/' } as const;
  const targets = await Promise.all(
    NODES.map(async (node) => ({ node, address: await lab.address(node), port: 443, site })),
  );
  const via = await lab.address(master);
  return {
    name,
    targets,
    edit: async (version) => writeFile(join(directory, 'web.pl'), await sourceOf(version)),
    version: () => versionAt({ via, host, ca }),
    covey,
  };
}

async function cliEnvironment(home: string, node: string): Promise<Record<string, string | undefined>> {
  const tls = join(home, 'tls');
  await mkdir(tls);
  for (const file of ['ca.pem', 'operator.pem', 'operator.key'])
    await writeFile(join(tls, file), await execOn(node, ['cat', `/etc/covey/tls/${file}`]), { mode: 0o600 });
  return {
    PATH: process.env.PATH,
    HOME: home,
    DOCKER_CONFIG: (await dockerTools()).dockerConfig,
    COVEY_TLS_DIR: tls,
    COVEY_PEERS: `${await lab.address(node)}:7700`,
  };
}
