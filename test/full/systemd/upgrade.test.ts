// A rolling upgrade of a cluster that the CLI of version 0.2.0 has set up.

import { beforeAll, expect, it } from 'vitest';
import { images } from '../../../lab/settings.ts';
import { version } from '../../../src/lib/version.ts';
import { initClusterAt } from './released-cluster.ts';
import {
  addresses,
  covey,
  dns,
  expectHealthy,
  guestbook,
  HOST,
  LONG_TEST_MS,
  machines,
  must,
  placement,
  query,
  SERVERS,
  underLoad,
  untilOutput,
  useServers,
  WAIT,
} from './servers.ts';

useServers(['trixie', 'trixie', 'trixie']);

const BOOK = guestbook(
  {
    environment: { CADDYFILE: `https://${HOST} {\n  reverse_proxy http://$CONTAINER:8000\n}\n` },
    networks: ['default', 'cluster_default'],
  },
  {
    volumes: { data: { driver: 'anybox/buttervolume:latest', labels: { 'covey.replicate': '10s' } } },
    networks: { cluster_default: { external: true } },
  },
);
const WITH_LOCAL_VOLUME = JSON.stringify({
  services: { job: { image: images.caddy, command: ['caddy', 'respond'], volumes: ['files:/files'] } },
  volumes: { files: {} },
});

beforeAll(async () => {
  const program = await initClusterAt('0.2.0');
  const book = await machines.publish('book', { 'docker-compose.yml': BOOK });
  await must(['deploy', book, 'master', '--master', 'server1', '--slave', 'server2'], { program });
  const local = await machines.publish('local', { 'docker-compose.yml': WITH_LOCAL_VOLUME });
  await must(['deploy', local, 'master', '--master', 'server3'], { program });
  await dns.update(...SERVERS.map((server) => `update add ${HOST}. 5 A ${addresses[server]}`));
}, LONG_TEST_MS);

it('refuses to start while an app has data that would not move', async () => {
  await expectHealthy();
  const { exitCode, all } = await covey(['cluster', 'upgrade']);
  expect(exitCode).toBe(72);
  expect(all).toMatch(/local\S+ stays: Its data in \S+_files is not replicated/);
  await must(['destroy', 'local', '--yes']);
});

it(
  'upgrades all nodes without a failed request, even if the CLI is killed twice and a node loses power',
  async () => {
    // The old release does not manage DNS, so clients reach a node while its HAProxy is replaced.
    await underLoad(
      async () => {
        for (const text of ['Moving book', "[server2]   Starting the node's services"]) {
          const killed = covey(['cluster', 'upgrade']);
          await untilOutput(killed, text);
          killed.kill('SIGKILL');
          await killed;
        }
        const onFirstNode = async () => (await query('status', '--peer', addresses.server1)).details;
        await expect
          .poll(onFirstNode, WAIT)
          .toContainEqual(expect.objectContaining({ reason: 'mixed-versions' }));
        // A power cut would break the open connections of clients.
        await dns.update(`update delete ${HOST}. A ${addresses.server3}`);
        const interrupted = covey(['cluster', 'upgrade']);
        await untilOutput(interrupted, "[server3]   Starting the node's services");
        const listImages = () => machines.on('server3', 'docker', 'ps', '--all', '--format', '{{.Image}}');
        await expect.poll(listImages, { ...WAIT, interval: 100 }).toContain(images.haproxy);
        await machines.cutPower('server3');
        await machines.powerOn('server3');
        expect((await interrupted).all).not.toContain('[server1]');
        expect(await must(['cluster', 'upgrade'])).not.toMatch(/\[server[12]\]/);
        for (const server of SERVERS) {
          const readTlsState = async () =>
            JSON.parse(await machines.on(server, 'cat', '/var/lib/covey/proxy-tls.json'));
          await expect.poll(readTlsState, WAIT).toMatchObject({ isRequired: true });
        }
      },
      { triesNextAddress: true },
    );
    expect((await query('nodes')).nodes).toMatchObject(
      SERVERS.map((name) => ({ name, version, cordon: '' })),
    );
    for (const server of SERVERS)
      expect(await machines.on(server, 'docker', 'ps', '--format', '{{.Image}}')).toContain(images.haproxy);
    expect(await placement()).toEqual({ master: 'server1', slave: 'server2' });
    expect(await must(['cluster', 'upgrade'])).toContain('No node needs');
  },
  LONG_TEST_MS,
);
