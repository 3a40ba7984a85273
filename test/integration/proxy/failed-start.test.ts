import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { isHaproxyFailingToStart } from '../../../src/proxy/haproxy/haproxy.ts';
import { get as request } from './http-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(600_000);
const POLL = { timeout: 60_000, interval: 200 };
const engine = createDockerEngine();

let directory: string;
let node: Node;
let applier: Applier;
let container: Container | undefined;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-failed-start-'));
  const haproxyRun = ['--restart', 'always', '--volume', `${directory}:/etc/haproxy/lists:ro`];
  node = await startNode({ publish: [2222], haproxyRun });
  applier = nodeApplier('n1', node, directory, {
    haproxyFailsToStart: () => isHaproxyFailingToStart(container),
  });
});
afterAll(async () => {
  await node?.dispose();
  await rm(directory, { recursive: true, force: true });
});

/** Returns the record of an app with a site and a port. Both respond with 200. */
const record = (name: string, bind: string[], options: string[] = []) => ({
  repo_url: `https://git.example.com/${name}`,
  branch: 'master',
  master: 'n1',
  ip: '192.0.2.7',
  domains: [`${name}.example.com`],
  caddyfile: `http://${name}.example.com {\n\trespond ${name}\n}`,
  haproxy: {
    [name]: {
      frontend: { mode: 'http', bind, options: [...options, 'http-request return status 200'] },
      backends: [{ ct: name, port: 80, peer_port: 99 }],
    },
  },
});

async function apply(db: object) {
  const apps = Object.entries({ db, shop: record('shop', ['*:2222']) }).map(([name, value]) => ({
    key: `app/${name}`,
    value: JSON.stringify(value),
    modifyIndex: 1,
  }));
  container = await engine.container(node.settings.haproxyContainer, { signal });
  return applier.apply(viewOf({ apps, maintenance: [], members: [] }), signal);
}

async function expectOthersServed(): Promise<void> {
  // Docker publishes different ports after each start.
  const get = async (port: number, host: string) => {
    const address = await run(['docker', 'port', node.settings.haproxyContainer, `${port}/tcp`]);
    const target = { port: Number(address.trim().split(':').at(-1)) };
    return (await request(target, { host, url: '/', method: 'GET' })).status;
  };
  await expect.poll(() => get(80, 'shop.example.com'), POLL).toBe(200);
  expect(await get(80, 'db.example.com')).toBe(200);
  expect(await get(2222, 'any')).toBe(200);
}

const restart = () => run(['docker', 'restart', node.settings.haproxyContainer]);

it('HAProxy starts without the peer if an address that an app binds is missing', async () => {
  const db = record('db', ['192.0.2.55:5432', '[2001:db8::55]:5432'], ['bind 192.0.2.56:5433']);
  expect(await apply(db)).toEqual([]);
  await restart();
  await expectOthersServed();
});

it('an app can bind the address of the Docker bridge by the name host.docker.internal', async () => {
  expect(await apply(record('db', ['ipv4@host.docker.internal:5432']))).toEqual([]);
  await expectOthersServed();
});

it('an app that prevents HAProxy from starting is quarantined, and the other apps are served', async () => {
  const list = join(directory, 'office.lst');
  await writeFile(list, '192.0.2.0/24\n');
  const db = record('db', ['*:5432'], ['acl office src -f /etc/haproxy/lists/office.lst']);
  expect(await apply(db)).toEqual([]);
  await rm(list);
  await restart();
  await expect
    .poll(() => apply(db), POLL)
    .toEqual([{ app: 'db', part: 'haproxy', error: expect.stringContaining('office.lst') }]);
  await expectOthersServed();

  await writeFile(list, '192.0.2.0/24\n');
  expect(await apply(db)).toEqual([]);
});
