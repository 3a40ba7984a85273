import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, open, readFile, rm } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { CoveyError } from '../../src/lib/errors.ts';
import { readIfExists } from '../../src/lib/files.ts';
import { capture, type Log, step, until } from '../run.ts';
import { host } from '../settings.ts';
import { aptInstall } from './apt.ts';

const logFile = '/var/log/covey-dockerd.log';
const pidFile = '/var/run/docker.pid';
const containerdPidFile = '/var/run/docker/containerd/containerd.pid';

export interface Engine {
  version: string;
  cgroupVersion: string;
}

/** Returns the versions from `docker info`, or undefined if no engine responds. */
async function probeEngine(): Promise<Engine | undefined> {
  const argv = ['docker', 'info', '--format', '{{.ServerVersion}} {{.CgroupVersion}}'];
  // A missing command or a timeout means that no engine is usable.
  const result = await capture(argv, { timeout: 20_000 }).catch(() => undefined);
  const [version, cgroupVersion] = (result?.stdout ?? '').trim().split(' ');
  if (result?.exitCode !== 0 || !version || !cgroupVersion) return undefined;
  return { version, cgroupVersion };
}

/**
 * Returns a responding Docker Engine, and uses an existing one unchanged. Otherwise, as root on
 * Debian, installs the packages and starts `dockerd` detached, so that it outlives this process.
 * Throws `refused` if neither is possible.
 */
export async function ensureDocker(log: Log, signal?: AbortSignal): Promise<Engine> {
  const present = await probeEngine();
  if (present) return present;
  if (!host.isRoot || !existsSync('/usr/bin/apt-get')) {
    throw new CoveyError('refused', 'Cannot connect to Docker: `docker info` failed.', {
      hint: 'Start Docker and give this user access to it, or run the lab as root on Debian.',
    });
  }
  await step(log, 'docker: packages docker.io and iptables installed', () =>
    aptInstall(['docker.io', 'iptables'], signal),
  );
  // If the host runs an init system, installing the package has already started the service.
  return (
    (await probeEngine()) ??
    (await step(log, `docker: engine started (log: ${logFile})`, () => startEngine(signal)))
  );
}

async function startEngine(signal?: AbortSignal): Promise<Engine> {
  await removeStalePidFile(pidFile, 'dockerd');
  await removeStalePidFile(containerdPidFile, 'containerd');
  await mkdir('/var/log', { recursive: true });
  const out = await open(logFile, 'a');
  const child = spawn('dockerd', ['--pidfile', pidFile, '--mtu', String(await hostMtu())], {
    detached: true,
    stdio: ['ignore', out.fd, out.fd],
  });
  let exitReason: string | undefined;
  child.on('error', (error) => (exitReason = error.message));
  child.on('exit', (code) => (exitReason = `exited with status ${code}`));
  child.unref();
  await out.close();
  const describe = (): string =>
    `dockerd is not responding (${exitReason ?? 'still starting'}). See ${logFile}.`;
  return until(
    async () => {
      if (exitReason !== undefined) throw new CoveyError('failed', describe());
      return probeEngine();
    },
    { timeout: 60_000, describe, ...(signal && { signal }) },
  );
}

/**
 * Removes the PID file of a killed program. dockerd fails to start if another process has since
 * reused that PID.
 */
async function removeStalePidFile(path: string, program: string): Promise<void> {
  const text = await readIfExists(path);
  if (text === undefined) return;
  // The read fails if the process is gone or exiting, so it is not the running program.
  const command = await readFile(`/proc/${Number(text)}/comm`, 'utf8').catch(() => '');
  if (command.trim() !== program) await rm(path, { force: true });
}

/**
 * Returns the smallest MTU of the host's real interfaces, which the containers' packets must fit.
 */
export async function hostMtu(): Promise<number> {
  const sizes = await Promise.all(
    Object.keys(networkInterfaces())
      .filter((name) => !/^(lo|docker|br-|veth)/.test(name))
      .map(async (name) => Number(await readFile(`/sys/class/net/${name}/mtu`, 'utf8').catch(() => '1500'))),
  );
  return Math.min(1500, ...sizes.filter((size) => size >= 576));
}
