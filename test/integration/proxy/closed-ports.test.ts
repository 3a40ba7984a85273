// A service listens in this machine's network, and containers try to reach it through their gateway.
import { readFile } from 'node:fs/promises';
import { beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { parseRecord } from '../../../src/app/record.ts';
import { type ClusterView, viewOf } from '../../../src/cluster/view.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import { createClosedPorts } from '../../../src/handlers/routes/site-protection/closed-ports.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { freePort } from '../../support/free-port.ts';
import { nodeScript, useHost } from './host-fixture.ts';

const APP = 'closedhome';
const CLIENTS = ['caddy', 'sibling', 'neighbor'] as const;
const POLL = { timeout: 30_000 };

const host = useHost();
const engine = createDockerEngine();
const changes = createWatched<void>(undefined);
const names = {} as Record<(typeof CLIENTS)[number] | 'home', string>;
let [port, gateway] = [0, ''];
let view: ClusterView | undefined;
let containers: readonly Container[] = [];

const recordText = (fields: object = {}) =>
  JSON.stringify({
    repo_url: 'https://git.example.com/app',
    branch: 'main',
    master: 'n1',
    ip: '127.0.0.1',
    ct: { home: names.home },
    caddyfile: `https://home.test {\n\treverse_proxy ${names.home}.host.covey:${port}\n}`,
    protection: [{ site: '*', id: 'a1' }],
    ...fields,
  });

function setRecord(value: string | undefined): void {
  const apps = value ? [{ key: `app/${APP}`, value, modifyIndex: Date.now() }] : [];
  view = viewOf({ apps, members: [], maintenance: [] });
  changes.set();
}

/** Starts the peer's part. Disposing it is like stopping the peer. */
function startPeer() {
  const stopped = new AbortController();
  const closedPorts = createClosedPorts({
    node: 'n1',
    state: host.directory(),
    caddyContainer: names.caddy,
    view: () => view,
    containers: () => containers,
    changes,
    isInOperation: async () => false,
    logger: createLogger({ level: 'error' }),
  });
  const running = closedPorts.run(stopped.signal);
  const stop = () => {
    stopped.abort();
    return running;
  };
  return { ...closedPorts, signal: stopped.signal, [Symbol.asyncDispose]: stop };
}

/** Returns the clients that can connect. `home` connects over loopback. */
async function admitted(): Promise<string[]> {
  const clients = [...CLIENTS, 'home'] as const;
  const attempts = clients.map(async (client) => {
    const script = `: < /dev/tcp/${client === 'home' ? '127.0.0.1' : gateway}/${port}`;
    return (await engine.exec(names[client], ['timeout', '1', 'bash', '-c', script])).exitCode === 0;
  });
  const results = await Promise.all(attempts);
  return clients.filter((_, index) => results[index]);
}
const [EVERYONE, ONLY_OWN] = [
  [...CLIENTS, 'home'],
  ['caddy', 'sibling', 'home'],
];

beforeAll(async () => {
  port = await freePort();
  const network = await host.network('shared');
  gateway = (await engine.gateway(network)) ?? '';
  names.home = await host.server(APP, 'home', { port, networks: ['host'] });
  for (const client of CLIENTS)
    names[client] = await host.server(client === 'sibling' ? APP : `closed${client}`, client, {
      port,
      networks: [network],
    });
  containers = (await engine.containers()).filter(({ name }) => Object.values(names).includes(name));
});

it('closes the port of a release before its record exists, and opens it after the operation was undone', async () => {
  setRecord(undefined);
  expect(await admitted()).toEqual(EVERYONE);
  await using peer = startPeer();
  await peer.closeAhead({ name: APP, record: parseRecord(APP, recordText()) }, APP, peer.signal);
  expect(await admitted()).toEqual(ONLY_OWN);
  setRecord(recordText({ protection: [] }));
  await expect.poll(admitted, { timeout: 60_000 }).toEqual(EVERYONE);
});

it('keeps the port closed while the container outlives its role or its record', async () => {
  await using _ = startPeer();
  for (const record of [recordText(), recordText({ master: 'n2' }), 'unreadable', undefined]) {
    setRecord(record);
    await expect.poll(admitted, POLL).toEqual(ONLY_OWN);
    expect(await admitted()).toEqual(ONLY_OWN);
  }
});

it('after a boot, the port is closed before Docker starts, and the peer then admits Caddy', async () => {
  for (const program of ['iptables-nft', 'ip6tables-nft'])
    await run([program, '--wait', '--table', 'mangle', '--delete', 'INPUT', '-j', 'COVEY-CLOSED']);
  expect(await admitted()).toEqual(EVERYONE);
  const script = (await readFile(nodeScript('lifecycle'), 'utf8'))
    .replaceAll('/var/lib/covey', host.directory())
    .replaceAll('/run/docker/plugins', host.directory());
  await run(['sh', '-c', script, 'covey-lifecycle', 'docker-init']);
  expect(await admitted()).toEqual(['home']);
  expect(await run(['ip6tables-nft', '--table', 'mangle', '--list-rules'])).toContain(`--dports ${port}`);
  setRecord(recordText());
  await using _ = startPeer();
  await expect.poll(admitted, POLL).toEqual(ONLY_OWN);
  // A restart of Docker must not replace the peer's rules.
  await run(['sh', '-c', script, 'covey-lifecycle', 'docker-init']);
  expect(await admitted()).toEqual(ONLY_OWN);
});
