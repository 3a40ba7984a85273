import {
  access,
  chmod,
  copyFile,
  mkdir,
  mkdtemp,
  readdir,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { machineMirror } from '../../lab/host/apt.ts';
import { ensureDocker } from '../../lab/host/engine.ts';
import { ensureImages } from '../../lab/host/images.ts';
import { images } from '../../lab/settings.ts';
import { runCommand } from '../../src/lib/command.ts';
import { hasCode, readIfExists } from '../../src/lib/files.ts';

const log = (line: string) => process.stderr.write(`${line}\n`);

const CACHE = path.join(import.meta.dirname, '../../.lab/cache');

/**
 * An image of a few megabytes with `sh`, `sleep`, `cat` and their libraries, built from this
 * machine's files.
 */
export const TINY_IMAGE = 'covey-test/tiny:1';

/** The result of setting up Docker, compose and the tiny image. */
export interface DockerTools {
  /** A separate directory for DOCKER_CONFIG. On Linux it contains the compose plugin. */
  dockerConfig: string;
}

let installedTools: Promise<DockerTools> | undefined;

/** Installs whichever of Docker, compose and the tiny image are missing, once per test file. */
export function dockerTools(): Promise<DockerTools> {
  installedTools ??= installDockerTools();
  return installedTools;
}

async function installDockerTools(): Promise<DockerTools> {
  await ensureDocker(log);
  const dockerConfig = path.join(CACHE, 'docker-config');
  await ensureCompose(dockerConfig);
  await ensureTinyImage();
  return { dockerConfig };
}

/** Makes the CLI plugins available in a tenant's own Docker configuration directory. */
export async function linkTenantPlugins(dockerConfig: string, tenant: string): Promise<void> {
  const directory = path.join(dockerConfig, 'tenants', tenant);
  await mkdir(directory, { recursive: true });
  const plugins = path.join(directory, 'cli-plugins');
  await symlink('../../cli-plugins', plugins).catch((thrown) => {
    if (!hasCode(thrown, 'EEXIST')) throw thrown;
  });
}

/** Installs the compose of the peer's image, so that tests run the same version as the nodes. */
async function ensureCompose(dockerConfig: string): Promise<void> {
  const plugins = path.join(dockerConfig, 'cli-plugins');
  await mkdir(plugins, { recursive: true });
  // The image's binary runs only on Linux. Elsewhere the machine's own compose is used.
  if (process.platform !== 'linux') return;
  const marker = path.join(dockerConfig, 'compose-image');
  if ((await readIfExists(marker)) === images.compose) return;
  await ensureImages(log, undefined, images.compose);
  // Another test may be running the plugin, so it is replaced by a rename.
  const staging = await mkdtemp(path.join(plugins, '.staging-'));
  const created = await runCommand('docker', ['create', images.compose, '/docker-compose']);
  const container = created.stdout.trim();
  try {
    await runCommand('docker', ['cp', `${container}:/docker-compose`, staging]);
    await rename(path.join(staging, 'docker-compose'), path.join(plugins, 'docker-compose'));
    await writeFile(marker, images.compose);
  } finally {
    await runCommand('docker', ['rm', container]);
    await rm(staging, { recursive: true });
  }
}

const BUILDX = 'usr/libexec/docker/cli-plugins/docker-buildx';

/** Returns the path of buildx, which builds for tenants: the machine's, or that of Debian 13. */
export const buildx = (): Promise<string> =>
  debianProgram('docker-buildx', [`/${BUILDX}`, '/usr/lib/docker/cli-plugins/docker-buildx']);

/** Returns the path of Prometheus' promtool: the machine's, or that of Debian 13. */
export const promtool = (): Promise<string> => debianProgram('promtool', ['/usr/bin/promtool']);

/** Returns the first installed path that exists, or else a cached copy of the first one. */
async function debianProgram(name: string, installed: readonly [string, ...string[]]): Promise<string> {
  const cached = path.join(CACHE, name);
  for (const file of [...installed, cached]) {
    const exists = await access(file).then(
      () => true,
      () => false, // the next path is tried
    );
    if (exists) return file;
  }
  await mkdir(CACHE, { recursive: true });
  await unpackDebian13Packages([name], async (files) => {
    const staging = `${cached}.${process.pid}`;
    await copyFile(path.join(files, installed[0]), staging);
    await chmod(staging, 0o755);
    await rename(staging, cached);
  });
  return cached;
}

/**
 * Unpacks Debian 13 packages into a temporary directory without installing them, and calls `use`
 * with that directory.
 */
export async function unpackDebian13Packages(
  packages: readonly string[],
  use: (files: string) => Promise<void>,
): Promise<void> {
  const workDirectory = await mkdtemp(path.join(tmpdir(), 'covey-packages-'));
  try {
    const { archive, keyring, components } = await machineMirror();
    const sources = path.join(workDirectory, 'trixie.sources');
    await writeFile(
      sources,
      `Types: deb\nURIs: ${archive}\nSuites: trixie\nComponents: ${components.join(' ')}\nSigned-By: ${keyring}\n`,
    );
    await mkdir(path.join(workDirectory, 'lists', 'partial'), { recursive: true });
    const apt = [
      ...['-o', `Dir::Etc::sourcelist=${sources}`, '-o', 'Dir::Etc::sourceparts=/dev/null'],
      ...['-o', `Dir::State::Lists=${workDirectory}/lists`],
    ];
    await runCommand('apt-get', [...apt, 'update', '-qq'], { cwd: workDirectory });
    await runCommand('apt-get', [...apt, 'download', ...packages], { cwd: workDirectory });
    const files = path.join(workDirectory, 'root');
    for (const name of await readdir(workDirectory)) {
      if (name.endsWith('.deb')) await runCommand('dpkg-deb', ['-x', name, files], { cwd: workDirectory });
    }
    await use(files);
  } finally {
    await rm(workDirectory, { recursive: true });
  }
}

/**
 * Returns a directory with a `dockerd` and a `containerd` that support the containerd image store,
 * or undefined if the machine's own do. The Debian 13 binaries also run on Debian 12, but starting
 * containers would need a newer runc.
 */
export async function containerdCapableEngine(): Promise<string | undefined> {
  const { stdout } = await runCommand('dockerd', ['--version']);
  if (Number(/version (\d+)/.exec(stdout)?.[1]) >= 25) return undefined;
  const directory = path.join(CACHE, 'docker-26');
  if (
    await access(directory).then(
      () => true,
      () => false,
    )
  )
    return directory;
  await unpackDebian13Packages(['docker.io', 'containerd'], async (files) => {
    const staging = await mkdtemp(`${directory}.`);
    for (const program of ['sbin/dockerd', 'bin/containerd']) {
      await copyFile(path.join(files, 'usr', program), path.join(staging, path.basename(program)));
    }
    await rename(staging, directory);
  });
  return directory;
}

async function ensureTinyImage(): Promise<void> {
  const inspected = await runCommand('docker', ['image', 'inspect', TINY_IMAGE], { accept: [0, 1] });
  if (inspected.exitCode === 0) return;
  const programs = ['/bin/sh', '/bin/sleep', '/bin/cat'];
  const { stdout } = await runCommand('ldd', programs);
  const libraries = new Set([...stdout.matchAll(/(\/\S+) \(0x/g)].map(([, file = '']) => file));
  const workDirectory = await mkdtemp(path.join(tmpdir(), 'covey-tiny-'));
  try {
    const tar = path.join(workDirectory, 'tiny.tar');
    for (const file of [...programs, ...libraries]) await access(file);
    await runCommand('tar', ['--create', '--dereference', '--file', tar, ...programs, ...libraries]);
    await runCommand('docker', ['import', tar, TINY_IMAGE]);
  } finally {
    await rm(workDirectory, { recursive: true });
  }
}
