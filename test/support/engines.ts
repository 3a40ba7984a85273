import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from '../../lab/run.ts';
import { createDockerEngine, type Engine } from '../../src/docker/engine.ts';
import { baseEnvironment, runCommand } from '../../src/lib/command.ts';
import { containerdCapableEngine, dockerTools } from './docker-tools.ts';

/** A separate Docker Engine for a test, which runs next to the machine's engine. */
export interface TestEngine {
  engine: Engine;
  /** The engine's address, for `docker --host`. */
  host: string;
  socket: string;
  /** The ID of the `dockerd` process, for entering its network namespace. */
  pid: number;
  /** The engine's data root. */
  root: string;
  docker(...args: string[]): Promise<string>;
  /**
   * Builds an image with one layer per text and tags it as `name`. Each layer is a directory with
   * one file that contains the text. Returns the image ID.
   */
  build(name: string, layers: readonly string[], from?: string): Promise<string>;
  stop(): Promise<void>;
}

/**
 * Starts an engine in its own network namespace, which has no link to the machine's network.
 * @param store `graph` uses the machine's Docker with the graph driver's image store. `containerd`
 * uses the containerd image store, with Docker 26 if the machine's Docker does not support it.
 * @param hasBridges the engine manages bridges and firewall rules, so containers can have networks
 */
export async function startTestEngine(
  store: 'graph' | 'containerd' = 'graph',
  { hasBridges = false } = {},
): Promise<TestEngine> {
  await dockerTools();
  const isContainerd = store === 'containerd';
  const binaries = isContainerd ? await containerdCapableEngine() : undefined;
  const pathPrefix = binaries === undefined ? '' : `${binaries}:`;
  const directory = await mkdtemp(path.join(tmpdir(), 'covey-engine-'));
  const root = path.join(directory, 'data');
  const socket = path.join(directory, 'docker.sock');
  const host = `unix://${socket}`;
  const configuration = path.join(directory, 'daemon.json');
  await writeFile(configuration, isContainerd ? '{"features":{"containerd-snapshotter":true}}' : '{}');
  const log = await open(path.join(directory, 'log'), 'a');
  const args = [
    ...['--config-file', configuration, '--data-root', root, '--exec-root', path.join(directory, 'exec')],
    ...['--pidfile', path.join(directory, 'pid'), '--host', host],
    ...(isContainerd ? [] : ['--storage-driver', 'overlay2']),
    // dockerd uses the machine's containerd if one is running, and must not see its images.
    ...['--containerd-namespace', path.basename(directory)],
    ...(hasBridges ? [] : ['--bridge', 'none', '--iptables=false', '--ip6tables=false']),
  ];
  const env = { PATH: `${pathPrefix}${baseEnvironment.PATH}` };
  // The engine gets its own network namespace. With `--bridge none`, Docker would otherwise delete
  // the bridge of the machine's engine.
  const child = spawn('unshare', ['--net', 'dockerd', ...args], { env, stdio: ['ignore', log.fd, log.fd] });
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  await log.close();
  const engine = createDockerEngine({ socket });
  const probe = () => engine.version().catch(() => undefined); // the engine is not listening yet
  await until(probe, {
    timeout: 60_000,
    describe: () => `dockerd does not answer; see ${directory}/log`,
  });
  const docker = async (...dockerArgs: string[]) =>
    (
      await runCommand('docker', ['--host', host, ...dockerArgs], { env: { DOCKER_BUILDKIT: '0' } })
    ).stdout.trim();

  return {
    engine,
    host,
    socket,
    pid: child.pid as number,
    root,
    docker,
    async build(name, layers, from = 'scratch') {
      const context = await mkdtemp(path.join(directory, 'context-'));
      const lines = [`FROM ${from}`];
      for (const [index, text] of layers.entries()) {
        await mkdir(path.join(context, `${index}`));
        await writeFile(path.join(context, `${index}`, 'file'), text);
        lines.push(`COPY ${index} /${index}-${text.slice(0, 8)}/`);
      }
      await writeFile(path.join(context, 'Dockerfile'), [...lines, 'CMD ["<run> & wait"]', ''].join('\n'));
      await docker('build', '--quiet', '--tag', name, context);
      return (await engine.imageId(name)) as string;
    },
    async stop() {
      child.kill();
      await exited;
      await rm(directory, { recursive: true });
    },
  };
}
