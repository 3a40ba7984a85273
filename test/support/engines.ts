import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { until } from '../../lab/run.ts';
import { type Engine, makeEngine } from '../../src/docker/engine.ts';
import { baseEnvironment, run } from '../../src/lib/command.ts';
import { dockerTools, newerEngine } from './docker-tools.ts';

/** A Docker Engine of a test's own, beside the machine's. */
export interface OwnEngine {
  engine: Engine;
  /** Where it listens, for `docker --host`. */
  host: string;
  /** Docker's folder. */
  root: string;
  docker(...args: string[]): Promise<string>;
  /**
   * Makes an image of such layers, each a folder with one file of that text, and gives it that
   * name. Its id.
   */
  build(name: string, layers: readonly string[], from?: string): Promise<string>;
  stop(): Promise<void>;
}

/**
 * Starts one that can keep and build images; it has no network, and nothing can run.
 * @param store `graph`: the machine's Docker, with the graph driver's store; `containerd`: the same
 * with containerd's, or Docker 26 where it has none
 */
export async function startOwnEngine(store: 'graph' | 'containerd' = 'graph'): Promise<OwnEngine> {
  await dockerTools();
  const isContainerd = store === 'containerd';
  const newer = isContainerd ? await newerEngine() : undefined;
  const programs = newer === undefined ? '' : `${newer}:`;
  const folder = await mkdtemp(path.join(tmpdir(), 'covey-engine-'));
  const root = path.join(folder, 'data');
  const socket = path.join(folder, 'docker.sock');
  const host = `unix://${socket}`;
  const configuration = path.join(folder, 'daemon.json');
  await writeFile(configuration, isContainerd ? '{"features":{"containerd-snapshotter":true}}' : '{}');
  const log = await open(path.join(folder, 'log'), 'a');
  const args = [
    ...['--config-file', configuration, '--data-root', root, '--exec-root', path.join(folder, 'exec')],
    ...['--pidfile', path.join(folder, 'pid'), '--host', host],
    ...(isContainerd ? [] : ['--storage-driver', 'overlay2']),
    ...['--bridge', 'none', '--iptables=false', '--ip6tables=false'],
  ];
  const env = { PATH: `${programs}${baseEnvironment.PATH}` };
  // With a network of its own: without a bridge to make, Docker would remove that of the machine's
  // engine.
  const child = spawn('unshare', ['--net', 'dockerd', ...args], { env, stdio: ['ignore', log.fd, log.fd] });
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  await log.close();
  const engine = makeEngine({ socket });
  const answer = () => engine.version().catch(() => undefined); // it does not listen yet
  await until(answer, {
    timeout: 60_000,
    describe: () => `dockerd does not answer; see ${folder}/log`,
  });
  const docker = async (...words: string[]) =>
    (await run('docker', ['--host', host, ...words], { env: { DOCKER_BUILDKIT: '0' } })).stdout.trim();

  return {
    engine,
    host,
    root,
    docker,
    async build(name, layers, from = 'scratch') {
      const context = await mkdtemp(path.join(folder, 'context-'));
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
      await ended;
      await rm(folder, { recursive: true });
    },
  };
}
