// Empty servers with systemd and SSH, for tests of installation, reboot, upgrade and removal.
import { randomBytes } from 'node:crypto';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote } from '../../src/lib/shell-quote.ts';
import { copyInto, execIn, mustExec, nestingOptions } from '../containers.ts';
import { containersLabelled, docker, inspect } from '../docker.ts';
import { ensureDocker, hostMtu } from '../host/engine.ts';
import { ensureImages } from '../host/images.ts';
import { type Log, pipe, run, until } from '../run.ts';
import { images, type ServerRelease, systemdImage } from '../settings.ts';
import {
  CLOUD_MACHINE_OPTIONS,
  CLOUD_NETWORK,
  cloudServerFiles,
  type DockerHub,
  type FirewallRule,
  setFirewallRules,
  startDockerHub,
} from './cloud.ts';
import { mirrorImage, PULLED_BY_NODES, REGISTRY_PORT } from './registry.ts';

const ENTER = ['sh', '/usr/local/lib/covey-lab/enter.sh'];
const BOOT_TIMEOUT_MS = 180_000;
/** Below Docker's default, as in many clouds. */
const MAX_MTU = 1450;

/** Servers on a network of their own, with a registry and a git server in place of the internet. */
export interface SystemdMachines {
  /**
   * Boots a new server and returns its address. SSH accepts `root`, and `admin`, who has
   * passwordless sudo.
   */
  add(name: string, debian: ServerRelease): Promise<string>;
  /** The name of the Docker network. */
  network: string;
  /**
   * A directory to prepend to PATH. Its `ssh` wrapper supplies the servers' host names and, outside
   * the cloud, their key.
   */
  programs: string;
  /** The path of the private key that the servers accept. */
  sshKey: string;
  /** Undefined outside the cloud, where the servers pull from a mirror. */
  dockerHub: DockerHub | undefined;
  /** Replaces the rules of the cloud's firewall in front of a server. */
  setFirewall(name: string, rules: readonly FirewallRule[]): Promise<void>;
  /** Creates a repository with these files, and returns the URL from which nodes clone it. */
  publish(name: string, files: Record<string, string>): Promise<string>;
  /** Lets the servers pull an image of the host, optionally under another tag. */
  mirror(image: string, tag?: string): Promise<void>;
  /** Runs a command as root on a server and returns its output. Throws if the command fails. */
  on(name: string, ...argv: string[]): Promise<string>;
  /** Runs `systemctl reboot`, and returns when the server has booted again. */
  reboot(name: string): Promise<void>;
  /** Kills all processes of a server. Unlike in a real power cut, the page cache survives. */
  cutPower(name: string): Promise<void>;
  powerOn(name: string): Promise<void>;
  remove(): Promise<void>;
}

/**
 * @param directory stores the SSH keys and configuration
 * @param options.isCloud puts each server behind 1:1 NAT and a closed firewall. `add` then returns
 *   the public address.
 */
export async function createSystemdMachines(
  directory: string,
  log: Log,
  { isCloud = false }: { isCloud?: boolean } = {},
): Promise<SystemdMachines> {
  const network = `covey-test-${randomBytes(3).toString('hex')}`;
  const privateNetwork = `${network}-private`;
  const label = `covey.systemd=${network}`;
  const containerOf = (name: string): string => `${network}-${name}`;
  await ensureDocker(log);
  for (const tag of [images.git, images.registry, ...PULLED_BY_NODES])
    await ensureImages(log, undefined, tag);
  const mtu = Math.min(await hostMtu(), MAX_MTU);

  const addressOf = async (name: string): Promise<string> => {
    const format = `{{(index .NetworkSettings.Networks "${network}").IPAddress}}`;
    return (await inspect('container', containerOf(name), format)) ?? '';
  };
  const identity = (name: string): string[] => [
    ...['--name', containerOf(name), '--hostname', name],
    ...['--network', network, '--label', label],
  ];
  const remove = async (): Promise<void> => {
    const containers = await containersLabelled(label);
    if (containers.length > 0) await docker(['rm', '-f', '-v', ...containers]);
    for (const each of [network, privateNetwork])
      if (await inspect('network', each, '{{.Id}}')) await docker(['network', 'rm', each]);
  };
  const on: SystemdMachines['on'] = (name, ...argv) => mustExec(containerOf(name), [...ENTER, ...argv]);
  const mirror: SystemdMachines['mirror'] = (image, tag) => mirrorImage(containerOf('registry'), image, tag);
  const powerOn: SystemdMachines['powerOn'] = async (name) => {
    await docker(['start', containerOf(name)]);
    await waitForBoot(containerOf(name));
  };

  try {
    const subnet = isCloud
      ? ['--subnet', CLOUD_NETWORK.publicRange, '--gateway', CLOUD_NETWORK.nameServer]
      : [];
    await docker(['network', 'create', ...subnet, '--opt', `com.docker.network.driver.mtu=${mtu}`, network]);
    // This empty network keeps the host's packets to the servers' private addresses inside the lab.
    if (isCloud)
      await docker([
        'network',
        'create',
        '--internal',
        '--subnet',
        CLOUD_NETWORK.privateRange,
        privateNetwork,
      ]);
    const publishedPort = ['--publish', `127.0.0.1::${REGISTRY_PORT}`];
    await docker(['run', '--detach', ...identity('registry'), ...publishedPort, images.registry]);
    await docker(['run', '--detach', ...identity('git'), images.git]);
    await Promise.all(PULLED_BY_NODES.map((image) => mirror(image)));
    const ssh = await createSshClient(directory, { usesKey: !isCloud });
    const registry = `${await addressOf('registry')}:${REGISTRY_PORT}`;
    const dockerHub = isCloud
      ? await startDockerHub(join(directory, 'hub'), registry, identity('hub'))
      : undefined;
    await writeTree(join(directory, 'files/server'), {
      'etc/ssh/authorized_keys': ssh.publicKey,
      'etc/ssh/sshd_config.d/lab.conf': 'AuthorizedKeysFile /etc/ssh/authorized_keys\n',
      ...(dockerHub ? cloudServerFiles(dockerHub, mtu) : await mirroredServerFiles(registry, mtu)),
    });

    return {
      network,
      programs: ssh.programs,
      sshKey: ssh.key,
      dockerHub,
      setFirewall: (name, rules) => setFirewallRules(containerOf(name), rules),
      on,
      mirror,
      powerOn,
      remove,
      async add(name, debian) {
        await ensureImages(log, undefined, systemdImage(debian));
        // In a PID namespace, SYS_BOOT lets systemd reboot only that namespace.
        const options = [
          ...nestingOptions(),
          '--cap-add',
          'SYS_BOOT',
          '--cgroupns',
          'private',
          '--env',
          `LAB_MTU=${mtu}`,
          ...(isCloud ? CLOUD_MACHINE_OPTIONS : []),
        ];
        await docker(['create', ...identity(name), ...options, systemdImage(debian)]);
        await copyInto(containerOf(name), join(directory, 'files'));
        await powerOn(name);
        if (isCloud) await on(name, 'update-ca-certificates');
        const address = await addressOf(name);
        await writeFile(ssh.config, `Host ${name}\n  HostName ${address}\n`, { flag: 'a' });
        return address;
      },
      async publish(name, contents) {
        const tree = join(directory, `repository-${name}`);
        await writeTree(tree, contents);
        const publish = [
          'docker',
          'exec',
          '-i',
          '--user',
          'git',
          containerOf('git'),
          'git-publish',
          name,
          'master',
        ];
        await pipe(['tar', '-C', tree, '-cf', '-', '.'], publish);
        // The servers cannot resolve the names of this network's containers.
        return `http://${await addressOf('git')}/${name}.git`;
      },
      async reboot(name) {
        const previousBoot = await waitForBoot(containerOf(name));
        await on(name, 'systemctl', '--no-block', 'reboot');
        await waitForBoot(containerOf(name), previousBoot);
      },
      async cutPower(name) {
        await docker(['kill', containerOf(name)]);
      },
    };
  } catch (thrown) {
    await remove();
    throw thrown;
  }
}

/** Waits until a server has a route and runs SSH, and returns its boot ID. */
function waitForBoot(container: string, previousBoot?: string): Promise<string> {
  const probe =
    'systemctl is-active --quiet ssh && ip route | grep -q ^default && cat /proc/sys/kernel/random/boot_id';
  return until(
    async () => {
      const { exitCode, stdout } = await execIn(container, [...ENTER, 'sh', '-c', probe]);
      return exitCode === 0 && stdout !== previousBoot ? stdout : undefined;
    },
    { timeout: BOOT_TIMEOUT_MS, every: 500, describe: () => `${container} does not boot.` },
  );
}

async function createSshClient(
  directory: string,
  { usesKey }: { usesKey: boolean },
): Promise<{ key: string; publicKey: string; config: string; programs: string }> {
  const [key, config, programs] = [
    join(directory, 'key'),
    join(directory, 'ssh-config'),
    join(directory, 'programs'),
  ];
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await writeTree(directory, {
    'ssh-config': `IdentityFile "${usesKey ? key : 'none'}"\nStrictHostKeyChecking accept-new\nUserKnownHostsFile "${directory}/known_hosts"\n`,
    'programs/ssh': `#!/bin/sh\nexec /usr/bin/ssh -F ${shellQuote(config)} "$@"\n`,
  });
  await chmod(join(programs, 'ssh'), 0o755);
  return { key, publicKey: await readFile(`${key}.pub`, 'utf8'), config, programs };
}

/** Returns the files of a server that pulls from the lab's registry as a mirror. */
async function mirroredServerFiles(registry: string, mtu: number): Promise<Record<string, string>> {
  return {
    // On its default network, Docker chooses name servers that work from another network namespace.
    'etc/resolv.conf': `${await docker(['run', '--rm', images.trixie, 'cat', '/etc/resolv.conf'])}\n`,
    'etc/docker/daemon.json': JSON.stringify({
      // This applies only to Docker's default network, which builds use.
      mtu,
      'registry-mirrors': [`http://${registry}`],
      'insecure-registries': [registry],
    }),
  };
}

async function writeTree(root: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
}
