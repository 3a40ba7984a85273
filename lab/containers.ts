import { docker, inspect } from './docker.ts';
import { hostMtu } from './host/engine.ts';
import { capture, pipe, type RunOptions, type RunResult, run } from './run.ts';
import { host, label, names, template } from './settings.ts';

// The capabilities that a Docker Engine needs inside a container. `--privileged` requests more, and
// fails on hosts that do not have every capability themselves.
const ENGINE_CAPABILITIES =
  'SYS_ADMIN NET_ADMIN SYS_PTRACE SYS_MODULE SYS_CHROOT MKNOD DAC_READ_SEARCH SYS_RAWIO IPC_LOCK LINUX_IMMUTABLE SYS_NICE ' +
  'SYSLOG NET_BROADCAST SYS_TIME LEASE SYS_TTY_CONFIG';

/** Returns the `docker run|create` options for a container that mounts disks and runs containers. */
export function nestingOptions(): string[] {
  const options = ENGINE_CAPABILITIES.split(' ').flatMap((name) => ['--cap-add', name]);
  for (const name of ['seccomp', 'apparmor', 'systempaths'])
    options.push('--security-opt', `${name}=unconfined`);
  return [...options, '--device-cgroup-rule', 'a *:* rwm', '--tmpfs', '/run:exec,mode=755'];
}

/** Returns `nestingOptions` plus the options for a container that starts a Docker Engine itself. */
export function engineOptions(cgroupVersion: string): string[] {
  const options = [...nestingOptions(), '--env', `LAB_STORE=${host.store}`];
  // With cgroup v2, the container gets its own tree and remounts it as writable.
  if (cgroupVersion === '1')
    options.push('--volume', '/sys/fs/cgroup:/sys/fs/cgroup:rw', '--cgroupns', 'host');
  return options;
}

/** Returns `engineOptions` plus the options for access to the machines' disks. */
export function diskOptions(cgroupVersion: string): string[] {
  const disk = ['--volume', `${names.store}:/store`, '--env', `LAB_TEMPLATE=${template}`];
  return [...engineOptions(cgroupVersion), ...disk];
}

// The subnets are tried in order, because another network on the host may already use one.
const SUBNET_PREFIXES = ['10.77.0', '10.177.77', '172.30.77', '192.168.177'];

/** Creates the lab's network if it is missing. Returns the first three octets of its subnet. */
export async function ensureNetwork(): Promise<string> {
  const present = await inspect('network', names.network, '{{(index .IPAM.Config 0).Subnet}}');
  if (present) return present.replace(/\.0\/24$/, '');
  const mtu = await hostMtu();
  const createCommand = (prefix: string): string[] => [
    ...['docker', 'network', 'create', '--label', `${label}=network`, '--subnet', `${prefix}.0/24`],
    ...['--opt', `com.docker.network.driver.mtu=${mtu}`, names.network],
  ];
  for (const prefix of SUBNET_PREFIXES.slice(0, -1)) {
    if ((await capture(createCommand(prefix))).exitCode === 0) return prefix;
  }
  const last = SUBNET_PREFIXES.at(-1) ?? '';
  await run(createCommand(last));
  return last;
}

/** Copies a directory's contents to `/` in a running or stopped container, owned by root. */
export async function copyInto(container: string, directory: string): Promise<void> {
  const tar = ['tar', '-C', directory, '--owner=0', '--group=0', '--numeric-owner', '-cf', '-', '.'];
  await pipe(tar, ['docker', 'cp', '-', `${container}:/`]);
}

/**
 * Returns a container's Docker status (`running`, `exited`, `created`, …), or undefined if the
 * container does not exist.
 */
export function containerStatus(container: string): Promise<string | undefined> {
  return inspect('container', container, '{{.State.Status}}');
}

/** Runs a command in a container. A non-zero exit is part of the result, not an error. */
export function execIn(
  container: string,
  argv: readonly string[],
  options: RunOptions = {},
): Promise<RunResult> {
  return capture(
    ['docker', 'exec', ...(options.input === undefined ? [] : ['-i']), container, ...argv],
    options,
  );
}

/** Runs a command in a container and returns its standard output. Throws if the command fails. */
export function mustExec(
  container: string,
  argv: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  return docker(['exec', ...(options.input === undefined ? [] : ['-i']), container, ...argv], options);
}
