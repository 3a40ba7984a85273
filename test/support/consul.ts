import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { access, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { execa } from 'execa';
import { images } from '../../lab/settings.ts';
import { type ConsulClient, createConsulClient } from '../../src/consul/client.ts';
import { freePort } from './free-port.ts';

/** A real Consul agent that listens on loopback and stores its data on disk. */
export interface TestConsul {
  readonly node: string;
  readonly host: string;
  readonly port: number;
  readonly client: ConsulClient;
  /** The `ip:port` of the agent's LAN gossip, which other agents can join. */
  readonly lan: string;
  /** The `ip:port` that Consul reports for this agent when it is the leader. */
  readonly server: string;
  /** Kills the agent with SIGKILL and waits until the process has exited. */
  kill(): Promise<void>;
  /**
   * Restarts the agent with the same ports and data. Resolves when there is a leader or, if
   * `expect` is above 1, when the API responds.
   */
  start(): Promise<void>;
  /** Stops the agent permanently and deletes its data. */
  stop(): Promise<void>;
}

export interface TestConsulOptions {
  node?: string;
  /**
   * The number of servers required before a leader is elected. If fewer exist, there is never a
   * leader. With 0, the agent is a client instead of a server.
   */
  expect?: number;
  /** The LAN address (`ip:port`) of an agent to join. */
  join?: string;
  /** Enables ACLs and denies all requests that have no token. */
  acl?: boolean;
  /**
   * A directory with additional configuration, which takes precedence over these options. It may
   * contain a `token` file for the client.
   */
  directory?: string;
}

/** Starts a Consul agent. If `expect` is 1, also waits until the agent is the leader. */
export async function startConsul({
  node = 'node1',
  expect = 1,
  join: peer,
  acl,
  directory,
}: TestConsulOptions = {}): Promise<TestConsul> {
  const command = await consulCommand();
  const data = await mkdtemp(join(tmpdir(), 'covey-consul-'));
  const [http, server, lan] = [await freePort(), await freePort(), await freePort()];
  const tokenFile = directory && join(directory, 'token');
  const client = createConsulClient({ host: '127.0.0.1', port: http, tokenFile });
  let child: ChildProcess | undefined;
  let container: string | undefined;
  let output = '';

  const settings = {
    server: expect > 0,
    ...(expect > 0 ? { bootstrap_expect: expect } : {}),
    node_name: node,
    data_dir: data,
    bind_addr: '127.0.0.1',
    client_addr: '127.0.0.1',
    ports: { http, server, serf_lan: lan, serf_wan: -1, dns: -1, grpc: -1 },
    performance: { raft_multiplier: 1 },
    disable_update_check: true,
    ...(acl ? { acl: { enabled: true, default_policy: 'deny' } } : {}),
    ...(peer ? { retry_join: [peer], retry_interval: '1s' } : {}),
  };
  const file = join(data, 'agent.json');
  await writeFile(file, JSON.stringify(settings));

  const kill = async () => {
    const running = child;
    child = undefined;
    if (!running || running.exitCode !== null || running.signalCode !== null) return;
    const exited = once(running, 'exit');
    if (container) await execa('docker', ['kill', container]);
    else running.kill('SIGKILL');
    await exited;
  };
  const start = async () => {
    const invocation = command(data);
    const [program = '', ...args] = invocation.args;
    container = invocation.container;
    const configFlags = [`-config-file=${file}`, ...(directory ? [`-config-dir=${directory}`] : [])];
    const started = spawn(program, [...args, 'agent', ...configFlags], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    child = started;
    const killAgent = () => started.kill('SIGKILL');
    process.once('exit', killAgent);
    started.once('exit', () => process.off('exit', killAgent));
    for (const stream of [started.stdout, started.stderr]) stream?.on('data', (bytes) => (output += bytes));
    await until(async () => {
      if (started.exitCode !== null)
        throw new Error(`consul stopped with ${started.exitCode}:\n${output.slice(-2000)}`);
      const request = client.call((o) => client.raw.status.leader(o as never));
      const leader = await request.catch(() => undefined); // the agent is not listening yet
      return expect < 2 ? Boolean(leader?.body) : leader !== undefined;
    }, 30_000);
  };
  const stop = async () => {
    await kill();
    client.close();
    await rm(data, { recursive: true, force: true });
  };

  await start();
  return {
    node,
    host: '127.0.0.1',
    port: http,
    client,
    lan: `127.0.0.1:${lan}`,
    server: `127.0.0.1:${server}`,
    kill,
    start,
    stop,
  };
}

/** Polls `condition` until it is true. Rejects after `timeoutMs`. */
export async function until(condition: () => boolean | Promise<boolean>, timeoutMs = 10_000): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  while (!(await condition())) {
    if (performance.now() > deadline)
      throw new Error(`The condition was not met within ${timeoutMs} ms: ${condition}`);
    await delay(20);
  }
}

/**
 * Returns the command that runs Consul on a data directory. `container` is set if Consul runs in
 * Docker, where killing the child process would not stop it.
 */
type ConsulCommand = (dataDirectory: string) => { args: string[]; container?: string };

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/**
 * Finds a way to run Consul. It tries, in order: the binary on PATH, Debian 11's package unpacked
 * into a cache, and the official image.
 */
export async function consulCommand(): Promise<ConsulCommand> {
  const onPath = await execa('consul', ['version'], { reject: false });
  if (onPath.exitCode === 0) return () => ({ args: ['consul'] });
  const cached = join(import.meta.dirname, '../../node_modules/.cache/consul');
  const binary = join(cached, 'usr/bin/consul');
  const isDebian = (await exists('/usr/bin/apt-get')) && (await exists(KEYRING));
  if (!(await exists(binary)) && isDebian) await unpackDebianPackage(cached);
  if (await exists(binary)) return () => ({ args: [binary] });
  await execa('docker', ['pull', images.consul]);
  const user = `${process.getuid?.()}:${process.getgid?.()}`;
  return (data) => {
    const container = `covey-consul-${randomUUID()}`;
    const run = ['docker', 'run', '--rm', '--name', container, '--network', 'host', '--user', user];
    return { args: [...run, '-v', `${data}:${data}`, '--entrypoint', 'consul', images.consul], container };
  };
}

/**
 * Downloads the package with separate apt lists, so that the machine's package state does not
 * change.
 */
async function unpackDebianPackage(target: string): Promise<void> {
  await mkdir(join(target, '..'), { recursive: true });
  const workDirectory = await mkdtemp(`${target}-`);
  for (const directory of ['lists/partial', 'cache/archives/partial', 'tree'])
    await mkdir(join(workDirectory, directory), { recursive: true });
  await writeFile(
    join(workDirectory, 'sources.list'),
    `deb [signed-by=${KEYRING}] ${await debianMirror()} bullseye main\n`,
  );
  const apt = (...args: string[]) =>
    execa(
      'apt-get',
      [
        ...['-o', `Dir::Etc::sourcelist=${workDirectory}/sources.list`, '-o', 'Dir::Etc::sourceparts=-'],
        ...['-o', `Dir::State::Lists=${workDirectory}/lists`, '-o', `Dir::Cache=${workDirectory}/cache`],
        ...['-o', 'APT::Sandbox::User=root', '-qq', ...args],
      ],
      { cwd: workDirectory },
    );
  await apt('update');
  await apt('download', 'consul');
  const deb = (await readdir(workDirectory)).find((name) => name.endsWith('.deb'));
  await execa('dpkg-deb', ['-x', join(workDirectory, deb ?? ''), join(workDirectory, 'tree')]);
  // Two suites may get here at the same time. The second one uses the files of the first.
  await rename(join(workDirectory, 'tree'), target).catch(async (error: unknown) => {
    if (!(await exists(join(target, 'usr/bin/consul')))) throw error;
  });
  await rm(workDirectory, { recursive: true, force: true });
}

/** Returns the URL of the Debian mirror that this machine uses. */
async function debianMirror(): Promise<string> {
  const directory = '/etc/apt/sources.list.d';
  const files = [...(await readdir(directory)).map((name) => join(directory, name)), '/etc/apt/sources.list'];
  for (const file of files.filter((name) => /\.(sources|list)$/.test(name))) {
    const text = await readFile(file, 'utf8').catch(() => '');
    const match = /^URIs:\s*(\S*debian\S*)|^deb\s+(?:\[[^\]]*\]\s+)?(\S*debian\S*)\s/m.exec(text);
    const uri = match?.[1] ?? match?.[2];
    if (uri && !uri.includes('security')) return uri;
  }
  throw new Error('no Debian mirror in the sources of apt, and no consul on PATH: install consul');
}

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
