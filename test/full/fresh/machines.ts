import { randomBytes } from 'node:crypto';
import { chmod, copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { copyInto, engineOptions, mustExec } from '../../../lab/containers.ts';
import { docker, inspect } from '../../../lab/docker.ts';
import { build, directoryDigest } from '../../../lab/host/build.ts';
import { ensureDocker, hostMtu } from '../../../lab/host/engine.ts';
import { ensureImages } from '../../../lab/host/images.ts';
import { pipe, run, until } from '../../../lab/run.ts';
import { images, root } from '../../../lab/settings.ts';

const source = join(root, 'test/full/fresh');
/** The images that a new node pulls from Docker Hub. */
const PULLED_BY_NODES = [images.consul, images.haproxy, images.caddy, images.node, images.compose];
const log = (line: string) => process.stderr.write(`${line}\n`);

/**
 * Machines with only SSH installed, on their own network, with a registry and a git server in place
 * of the internet.
 */
export interface FreshMachines {
  /** Creates a machine as a hosting provider would deliver it, and returns its address. */
  add(name: string, debian: 'bookworm' | 'trixie'): Promise<string>;
  /**
   * A directory to prepend to PATH. Its `ssh` wrapper supplies the machines' key and host names.
   */
  programs: string;
  /** Creates a repository with these files, and returns the URL from which nodes clone it. */
  publish(name: string, files: Record<string, string>): Promise<string>;
  /** Runs a command on a machine and returns its output. Throws if the command fails. */
  on(name: string, ...argv: string[]): Promise<string>;
  remove(): Promise<void>;
}

/** @param directory stores the SSH keys and configuration */
export async function freshMachines(directory: string): Promise<FreshMachines> {
  const prefix = `covey-test-${randomBytes(3).toString('hex')}`;
  const containers: string[] = [];
  const { cgroupVersion } = await ensureDocker(log);
  const needed = [images.bookworm, images.git, ...PULLED_BY_NODES];
  for (const tag of needed) await ensureImages(log, undefined, tag);
  const mtu = await hostMtu();
  const addressOf = async (container: string) => {
    const format = `{{(index .NetworkSettings.Networks "${prefix}").IPAddress}}`;
    return (await inspect('container', container, format)) ?? '';
  };
  const remove = async () => {
    if (containers.length > 0) await docker(['rm', '-f', '-v', ...containers]);
    if (await inspect('network', prefix, '{{.Id}}')) await docker(['network', 'rm', prefix]);
  };
  const start = async (name: string, options: string[], image: string, args: string[] = []) => {
    const container = `${prefix}-${name}`;
    containers.push(container);
    const networkOptions = [
      '--name',
      container,
      '--hostname',
      name,
      '--network',
      prefix,
      '--network-alias',
      name,
    ];
    await docker(['create', ...networkOptions, ...options, image, ...args]);
    return container;
  };
  try {
    await docker(['network', 'create', '--opt', `com.docker.network.driver.mtu=${mtu}`, prefix]);
    await startRegistry(start);
    const git = await start('git', [], images.git);
    await docker(['start', git]);
    const key = join(directory, 'key');
    await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key]);
    const programs = join(directory, 'programs');
    await mkdir(programs);
    const config = join(directory, 'ssh-config');
    const settings = [`IdentityFile ${key}`, 'StrictHostKeyChecking accept-new'];
    await writeFile(config, [...settings, `UserKnownHostsFile ${directory}/known_hosts`, ''].join('\n'));
    await writeFile(join(programs, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`);
    await chmod(join(programs, 'ssh'), 0o755);

    const add = async (name: string, debian: string): Promise<string> => {
      const image = await machineImage(debian, join(directory, `image-${name}`));
      const disk = ['--volume', '/var/lib/docker'];
      const container = await start(name, [...engineOptions(cgroupVersion), ...disk], image);
      const files = join(directory, name);
      await mkdir(join(files, 'root/.ssh'), { recursive: true, mode: 0o700 });
      await mkdir(join(files, 'etc/docker'), { recursive: true });
      await copyFile(`${key}.pub`, join(files, 'root/.ssh/authorized_keys'));
      await writeFile(join(files, 'etc/docker/daemon.json.in'), JSON.stringify(await engineSettings(mtu)));
      await copyInto(container, files);
      await docker(['start', container]);
      const isReady = async () => {
        const probe = ['exec', container, 'test', '-e', '/run/fresh-ready'];
        return docker(probe).then(
          () => true,
          () => undefined, // Retried until the timeout.
        );
      };
      await until(isReady, { timeout: 30_000, describe: () => `${container} does not come up` });
      const address = await addressOf(container);
      await writeFile(config, `Host ${name}\n  HostName ${address}\n`, { flag: 'a' });
      return address;
    };
    const publish = async (name: string, files: Record<string, string>): Promise<string> => {
      const tree = join(directory, `repository-${name}`);
      await mkdir(tree);
      for (const [path, text] of Object.entries(files)) await writeFile(join(tree, path), text);
      const tar = ['tar', '-C', tree, '-cf', '-', '.'];
      await pipe(tar, ['docker', 'exec', '-i', '--user', 'git', git, 'git-publish', name, 'master']);
      // Use the address, because containers on the machines cannot resolve this network's names.
      return `http://${await addressOf(git)}/${name}.git`;
    };
    const on = (name: string, ...argv: string[]) => mustExec(`${prefix}-${name}`, argv);
    return { add, programs, publish, on, remove };
  } catch (thrown) {
    await remove();
    throw thrown;
  }
}

type Start = (name: string, options: string[], image: string) => Promise<string>;

/** Starts a registry with the images that a node would pull from Docker Hub. */
async function startRegistry(start: Start): Promise<void> {
  const tag = 'covey-test/registry:1';
  const file = join(source, 'registry.Dockerfile');
  await build({ tag, recipe: 'registry', context: source, file });
  const container = await start('registry', ['--publish', '127.0.0.1::5000'], tag);
  await docker(['start', container]);
  const port = (await docker(['port', container, '5000'])).split(':').at(-1);
  await Promise.all(
    PULLED_BY_NODES.map(async (image) => {
      const mirrorTag = `127.0.0.1:${port}/${image.includes('/') ? image : `library/${image}`}`;
      await docker(['tag', image, mirrorTag]);
      try {
        await docker(['push', '--quiet', mirrorTag]);
      } finally {
        await docker(['rmi', mirrorTag]);
      }
    }),
  );
}

async function machineImage(debian: string, context: string): Promise<string> {
  await ensureImages(log, undefined, debian === 'trixie' ? images.trixie : images.bookworm);
  const tag = `covey-test/fresh:${debian}`;
  await mkdir(context);
  for (const name of ['Dockerfile', 'boot.sh']) await copyFile(join(source, name), join(context, name));
  await copyFile(join(root, 'lab/images/machine/lib.sh'), join(context, 'lib.sh'));
  await build({ tag, recipe: await directoryDigest(context), context, args: { DEBIAN: debian } });
  return tag;
}

/** Returns the settings for a machine's /etc/docker/daemon.json. */
async function engineSettings(mtu: number) {
  const names = (await readFile('/etc/resolv.conf', 'utf8')).matchAll(/^nameserver\s+(\S+)/gm);
  const dns = [...names].flatMap(([, address = '']) => (address.startsWith('127.') ? [] : [address]));
  return {
    dns,
    mtu,
    'cgroup-parent': 'PARENT',
    'storage-driver': 'overlay2',
    'registry-mirrors': ['http://registry:5000'],
    'insecure-registries': ['registry:5000'],
  };
}
