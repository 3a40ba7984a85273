import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { requestSite } from '../../lab/http-client.ts';
import { until } from '../../lab/run.ts';
import { createSystemdMachines, type SystemdMachines } from '../../lab/systemd/machines.ts';
import { install, pack, tempDir, useInstallDirectory } from '../integration/peer/installed.ts';

useInstallDirectory();

const HOST = 'hello.example';
const SITE = `services:
  web:
    image: caddy:2.11.4
    command: [caddy, respond, --listen, ":8000", "hello from the cluster"]
    environment:
      CADDYFILE: |
        http://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [cluster_default]
networks:
  cluster_default:
    external: true
`;
/** Limits the disk space used on the developer's machine. */
const STORE = ['--store-size', '2G'];

interface Finding {
  check: string;
  state: string;
}

let machines: SystemdMachines;
let program: string;
const addresses: Record<string, string> = {};

/** Runs the installed CLI like a user on a laptop. Each value of `home` is a different user. */
function covey(args: string[], home = 'home') {
  return execa(join(program, 'bin/covey'), args, {
    env: { PATH: `${machines.programs}:${process.env.PATH}`, HOME: join(tempDir, home), TMPDIR: tempDir },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
    cwd: tempDir,
    all: true,
  });
}

async function must(args: string[]): Promise<string> {
  const startedAt = performance.now();
  const { exitCode, all } = await covey(args);
  process.stderr.write(
    `covey ${args.join(' ')}: ${((performance.now() - startedAt) / 1000).toFixed(1)} s\n${all}\n`,
  );
  expect({ args, exitCode, all }).toEqual({ args, exitCode: 0, all: expect.any(String) });
  return all;
}

beforeAll(async () => {
  program = await install(await pack(), 'laptop');
  await mkdir(join(tempDir, 'machines'));
  machines = await createSystemdMachines(join(tempDir, 'machines'), console.error);
  addresses.server1 = await machines.add('server1', 'bookworm');
  addresses.server2 = await machines.add('server2', 'trixie');
});
afterAll(() => machines?.remove());

describe('two fresh machines', () => {
  it('are unchanged by `cluster init --dry-run`, which inspects the first one', async () => {
    const output = await must(['cluster', 'init', 'root@server1', '--dry-run']);
    expect(output).toContain(`server1 (${addresses.server1}): Debian GNU/Linux 12 (bookworm)`);
    expect(output).toContain('node: would install Docker and other missing packages');
    await expect(machines.on('server1', 'ls', '/opt/covey')).rejects.toThrow('No such file');
  });

  it('form a cluster with one command each, even if a command is interrupted and repeated', async () => {
    await must(['cluster', 'init', 'root@server1', '--certificates', 'internal', ...STORE]);
    // Interrupt the command halfway, as if the laptop were closed.
    const interrupted = covey(['cluster', 'add', 'root@server2', ...STORE]);
    for await (const line of interrupted.iterable({ from: 'all' }))
      if (line.includes('Building the peer image')) interrupted.kill('SIGKILL');
    await must(['cluster', 'add', 'root@server2', ...STORE]);
    const { nodes } = JSON.parse((await covey(['nodes', '--json'])).stdout);
    expect(nodes).toMatchObject([
      { name: 'server1', address: addresses.server1, state: 'alive', silent: false },
      { name: 'server2', address: addresses.server2, state: 'alive', silent: false },
    ]);
    expect((await covey(['status'])).all).toContain('All is well.');
  });

  it('run the peer with jemalloc, which the loader would skip with only a warning', async () => {
    const init = await machines.on('server1', 'docker', 'inspect', '--format={{.State.Pid}}', 'covey-peer');
    const peer = await machines.on('server1', 'pgrep', '--oldest', '--parent', init);
    const maps = await machines.on('server1', 'cat', `/proc/${peer}/maps`);
    expect(maps).toContain('libjemalloc.so.2');
  });

  it('replace a container that an interrupted upgrade has left under a temporary name', async () => {
    await machines.on('server2', 'docker', 'rename', 'covey-caddy', '0123456789ab_covey-caddy');
    await machines.on('server2', '/opt/covey/node/install.sh', '--start');
    expect(
      await machines.on('server2', 'docker', 'ps', '--all', '--filter=name=caddy', '--format={{.Names}}'),
    ).toBe('covey-caddy');
  });

  it('serve an app that is deployed from the laptop', async () => {
    const repository = await machines.publish('hello', { 'docker-compose.yml': SITE });
    await must(['deploy', repository, 'master', '--master', 'server2']);
    for (const via of Object.values(addresses)) {
      const page = await until(
        async () => {
          const found = await requestSite({ via, host: HOST });
          return found.status === 200 ? found : undefined;
        },
        { timeout: 30_000, describe: () => `${via} does not serve the app` },
      );
      expect(page.body).toBe('hello from the cluster');
    }
  });

  it('restrict access to Consul, and `cluster secure` restricts an open cluster without a failed request', async () => {
    const consulAccessStates = async () => {
      const { findings } = JSON.parse((await covey(['doctor', '--all', '--json'])).stdout);
      const found = (findings as Finding[]).filter(({ check }) => check === 'consul doors');
      return found.map(({ state }) => state);
    };
    expect(await consulAccessStates()).toEqual(['ok', 'ok']);
    // Open Consul, as version 0.1.0 set it up.
    for (const name of ['server1', 'server2']) {
      await machines.on(name, 'sed', '-i', '/^CONSUL=/d', '/etc/covey/node.env');
      await machines.on(name, '/opt/covey/node/install.sh', '--start');
    }
    // The installer restarts the peers, and `covey node doctor` prints no JSON until one is ready.
    await expect.poll(consulAccessStates, { timeout: 60_000, interval: 200 }).toEqual(['warning', 'warning']);
    const statuses: number[] = [];
    const closing = new AbortController();
    const requestLoop = (async () => {
      while (!closing.signal.aborted)
        statuses.push((await requestSite({ via: addresses.server1 ?? '', host: HOST })).status);
    })();
    await must(['cluster', 'secure', 'root@server1', 'root@server2']);
    closing.abort();
    await requestLoop;
    expect(await consulAccessStates()).toEqual(['ok', 'ok']);
    expect(statuses.length).toBeGreaterThan(10);
    expect(new Set(statuses)).toEqual(new Set([200]));
  });

  it('are unchanged when the setup commands are repeated', async () => {
    const before = await machines.on('server2', 'docker', 'ps', '--no-trunc', '--quiet');
    const output = await must(['cluster', 'add', 'root@server2']);
    expect(output).toContain('node: already done');
    expect(await must(['cluster', 'init', 'root@server1'])).toContain('node: already done');
    expect(await machines.on('server2', 'docker', 'ps', '--no-trunc', '--quiet')).toBe(before);
  });

  it.each([
    [['init', 'root@server2'], 'home', 'Cannot set up root@server2 as a node'],
    [['init', 'root@server2'], 'home', 'Add the machine with `covey node add root@NODE`'],
    [['add', 'root@server2', '--name', 'server1'], 'home', "a node's name and address cannot change"],
    [['init', 'root@server1'], 'elsewhere', 'belongs to another cluster as server1'],
    [['add', 'root@server1'], 'elsewhere', 'was not created from this machine'],
  ])('reject covey cluster %j run from %s', async (args, home, reason) => {
    const { exitCode, all } = await covey(['cluster', ...args], home);
    expect({ exitCode, all }).toEqual({ exitCode: expect.any(Number), all: expect.stringContaining(reason) });
    expect(exitCode).toBeGreaterThan(1);
  });
});

it('a third machine joins as a witness that votes and refuses apps', async () => {
  await machines.add('small', 'trixie');
  await must(['cluster', 'add', 'root@small', '--witness', '--zone', 'office']);
  await expect
    .poll(async () => JSON.parse((await covey(['nodes', '--json'])).stdout).nodes[2], { timeout: 30_000 })
    .toMatchObject({ name: 'small', state: 'alive', witness: true, voter: true, zone: 'office' });
  expect(await covey(['move', 'hello', '--to', 'small'])).toMatchObject({
    exitCode: 72,
    all: expect.stringContaining('witness'),
  });
  expect((await covey(['status'])).all).toContain('All is well.');
});
