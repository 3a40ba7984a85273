// Containers and networks on this machine's Docker, for the tests that change its routes and firewall rules.
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { run } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';

/** Greets each client with its address, and then echoes. */
const SERVER = `require('node:net').createServer((socket) => {
  socket.on('error', () => {}).write(socket.remoteAddress.replace('::ffff:', '') + '\\n');
  socket.pipe(socket);
}).listen(Number(process.argv[1]), () => console.log('listening'))`;

/** Removes everything that the tests of a file create, and the rules that the peer's code adds to this machine. */
export function useHost() {
  const prefix = `covey-test-host-${randomBytes(3).toString('hex')}`;
  const cleanup = new AsyncDisposableStack();
  let directory = '';
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'covey-host-'));
    cleanup.defer(() => rm(directory, { recursive: true, force: true }));
    const script = `eval "$(sed -n '/^remove_port_rules()/,/^}/p' "$1")" && remove_port_rules`;
    cleanup.defer(async () => void (await run(['sh', '-c', script, 'sh', nodeScript('uninstall.sh')])));
  });
  afterAll(() => cleanup.disposeAsync());

  async function container(name: string, args: readonly string[]): Promise<string> {
    await run(['docker', 'create', '--name', `${prefix}-${name}`, ...args]);
    cleanup.defer(async () => void (await run(['docker', 'rm', '--force', `${prefix}-${name}`])));
    return `${prefix}-${name}`;
  }

  return {
    cleanup,
    container,
    directory: () => directory,
    async network(name: string, ...flags: string[]): Promise<string> {
      await run(['docker', 'network', 'create', ...flags, `${prefix}-${name}`]);
      cleanup.defer(async () => void (await run(['docker', 'network', 'rm', `${prefix}-${name}`])));
      return `${prefix}-${name}`;
    },
    /** Starts the service of a Compose project in the peer's base image, and returns its container's name. */
    async server(
      project: string,
      service: string,
      {
        port,
        networks: [first = '', ...others],
        flags = [],
      }: { port: number; networks: string[]; flags?: string[] },
    ): Promise<string> {
      const labels = [`project=${project}`, `service=${service}`, 'oneoff=False'].map(
        (each) => `--label=com.docker.compose.${each}`,
      );
      const command = [images.peerDeps, 'node', '--eval', SERVER, `${port}`];
      const name = await container(service, [`--network=${first}`, ...labels, ...flags, ...command]);
      for (const network of others) await run(['docker', 'network', 'connect', network, name]);
      await run(['docker', 'start', name]);
      await run(['sh', '-c', 'until docker logs "$1" | grep -q listening; do sleep 0.1; done', 'sh', name]);
      return name;
    },
  };
}

export const nodeScript = (name: string): string => join(import.meta.dirname, '../../../node', name);
