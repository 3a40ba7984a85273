import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { load } from 'js-yaml';
import { z } from 'zod';
import { createConsulClient } from '../../src/consul/client.ts';
import { consulCommand } from './consul.ts';

const composeFile = z.object({
  services: z.object({ consul: z.object({ command: z.tuple([z.string()]) }) }),
});

/**
 * Returns an agent with the configuration of `covey cluster` and the command of docker-compose.yml.
 * It has its own loopback address, and Consul's default ports as on a real node.
 * @param key the gossip key. If it is empty, Consul is open.
 */
export async function createNodeConsulProcess(root: string, subnet: string, number: number, key: string) {
  const name = `node${number}`;
  const address = `${subnet}.${number}`;
  const home = join(root, name);
  const [etc, data] = [join(home, 'etc'), join(home, 'data')];
  for (const directory of [join(etc, 'cluster'), data]) await mkdir(directory, { recursive: true });
  const env = {
    NAME: name,
    ADDRESS: address,
    JOIN: Array.from({ length: number - 1 }, (_, index) => `${subnet}.${index + 1}`).join(','),
    EXPECT: number === 1 ? '1' : '2',
    ENCRYPT: key,
    CONSUL: key === '' ? 'open' : 'closed',
    GOSSIP: '',
  };
  await writeFile(join(etc, 'node.json'), (await execa('sh', ['node/consul.sh', etc], { env })).stdout);
  await writeFile(join(etc, 'fast.json'), '{"autopilot": {"server_stabilization_time": "1s"}}');
  const [command] = composeFile.parse(load(await readFile('docker-compose.yml', 'utf8'))).services.consul
    .command;
  const script = command
    .replaceAll('/tmp/', `${home}/`)
    .replaceAll('/etc/covey/consul', etc)
    .replaceAll('/consul/data', data)
    .replace('127.0.0.1', address)
    .replace('exec consul', 'exec "$@"');
  const { args } = (await consulCommand())(home);
  const spawn = () => execa('sh', ['-c', script, 'sh', ...args], { reject: false, all: true });
  let child: ReturnType<typeof spawn> | undefined;
  let log = '';
  return {
    name,
    address,
    home,
    etc,
    data,
    client: createConsulClient({ host: address, port: 8500, tokenFile: join(etc, 'token') }),
    log: () => log,
    isRunning: () => child !== undefined,
    /** Suspends the process, so that its connections hang like those of a dead machine. */
    freeze: () => child?.kill('SIGSTOP'),
    start: async () => {
      if (child) return;
      child = spawn();
      log = '';
      child.all.on('data', (bytes) => (log += bytes));
    },
    stop: async (signal: NodeJS.Signals = 'SIGTERM') => {
      child?.kill(signal);
      await child;
      child = undefined;
    },
  };
}
