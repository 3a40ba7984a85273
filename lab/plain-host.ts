import { chmod, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { shellQuote } from '../src/lib/shell-quote.ts';
import { engineOptions, ensureNetwork, mustExec } from './containers.ts';
import { waitForEngine } from './disk.ts';
import { docker, inspect } from './docker.ts';
import { ensureDocker } from './host/engine.ts';
import { ensureImages } from './host/images.ts';
import { type Log, pipe, type RunOptions, run } from './run.ts';
import { images, label, names } from './settings.ts';

const HOST_NAME = 'old-host';
const USER = 'deploy';

/** The last octet of its address on the lab's network, above those of the machines. */
const ADDRESS_OCTET = 200;

/** A Docker host with Compose and SSH, but without covey. It has the image debian:trixie-slim. */
export interface PlainHost {
  /** The SSH destination of a user who is in the group `docker` and has no sudo. */
  destination: string;
  /** The SSH destination of root. */
  rootDestination: string;
  address: string;
  /** The private key for both destinations. */
  key: string;
  /** A directory to prepend to PATH. Its `ssh` wrapper supplies the key and the host's address. */
  programs: string;
  /** Runs a command as root and returns its output. Throws if the command fails. */
  exec(argv: readonly string[], options?: RunOptions): Promise<string>;
  /** Writes files, by their path relative to `directory`, that belong to the user. */
  write(directory: string, files: Readonly<Record<string, string>>): Promise<void>;
  /** Copies images from the developer's engine to the host. */
  loadImages(...tags: string[]): Promise<void>;
  remove(): Promise<void>;
}

interface PlainHostOptions {
  /** Stores the SSH key and configuration. */
  directory: string;
  /** Set to false for a host on which rsync is not installed. */
  hasRsync?: boolean;
  /** An existing Docker network to use instead of the lab's. */
  network?: string;
  log?: Log;
}

/** Starts a plain host next to the lab's machines. It replaces the one of an earlier run. */
export async function startPlainHost(options: PlainHostOptions): Promise<PlainHost> {
  const { directory, hasRsync = true, network = names.network, log = () => undefined } = options;
  const container = `${network}-${HOST_NAME}`;
  const { cgroupVersion } = await ensureDocker(log);
  await ensureImages(log, undefined, images.plain);
  const remove = async () => {
    if (await inspect('container', container, '{{.Id}}')) await docker(['rm', '-f', '-v', container]);
  };
  const exec: PlainHost['exec'] = (argv, runOptions) => mustExec(container, argv, runOptions);
  const loadImages = async (...tags: string[]) => {
    await pipe(['docker', 'save', ...tags], ['docker', 'exec', '-i', container, 'docker', 'load', '--quiet']);
  };
  const write: PlainHost['write'] = async (root, files) => {
    const script = 'install -d -o "$1" -g "$1" "$2" "$(dirname "$3")" && cat > "$3" && chown "$1:" "$3"';
    for (const [path, input] of Object.entries(files))
      await exec(['sh', '-c', script, 'sh', USER, root, posix.join(root, path)], { input });
  };

  await remove();
  try {
    const fixedAddress =
      network === names.network ? ['--ip', `${await ensureNetwork()}.${ADDRESS_OCTET}`] : [];
    await docker([
      ...['run', '--detach', '--name', container, '--hostname', HOST_NAME, '--label', `${label}=plain`],
      ...['--network', network, '--network-alias', HOST_NAME, ...fixedAddress],
      ...['--volume', '/var/lib/docker', '--volume', '/srv', ...engineOptions(cgroupVersion)],
      images.plain,
    ]);
    await waitForEngine(container);
    if (!hasRsync) await exec(['rm', '/usr/bin/rsync']);
    const address =
      (await inspect(
        'container',
        container,
        `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`,
      )) ?? '';
    const [access] = await Promise.all([grantSshAccess(exec, directory, address), loadImages(images.trixie)]);
    const destinations = { destination: `${USER}@${HOST_NAME}`, rootDestination: `root@${HOST_NAME}` };
    return { ...destinations, ...access, address, exec, write, loadImages, remove };
  } catch (thrown) {
    await remove();
    throw thrown;
  }
}

async function grantSshAccess(
  exec: PlainHost['exec'],
  directory: string,
  address: string,
): Promise<Pick<PlainHost, 'key' | 'programs'>> {
  const own = join(directory, HOST_NAME);
  const [key, config, programs] = [join(own, 'key'), join(own, 'ssh-config'), join(own, 'programs')];
  await rm(own, { recursive: true, force: true });
  await mkdir(programs, { recursive: true });
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const authorize = 'mkdir -p /root/.ssh "$1" && tee /root/.ssh/authorized_keys > "$1/authorized_keys"';
  await exec(['sh', '-c', authorize, 'sh', `/home/${USER}/.ssh`], { input: await readFile(`${key}.pub`) });
  const hostKey = await exec(['cat', '/etc/ssh/ssh_host_ed25519_key.pub']);
  await writeFile(join(own, 'known_hosts'), `${address} ${hostKey}\n`);
  const settings = [
    `HostName ${address}`,
    `IdentityFile "${key}"`,
    `UserKnownHostsFile "${own}/known_hosts"`,
  ];
  await writeFile(config, `${[`Host ${HOST_NAME}`, ...settings].join('\n  ')}\n`);
  await writeFile(join(programs, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${shellQuote(config)} "$@"\n`);
  await chmod(join(programs, 'ssh'), 0o755);
  return { key, programs };
}
