import { afterAll, beforeAll, expect, it } from 'vitest';
import { arm, disarm } from './fault-injection.ts';
import { deploy, destroy, dropSnapshots, eventually, must, type PublishedApp, publish } from './support.ts';

/** One service with a volume and a raw TCP port in HAProxy, but no site. */
const compose = `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      HAPROXY: |
        ports-wait:
          frontend: { mode: tcp, bind: ["*:2345"] }
          backends: [{ name: ports-wait, port: 8000, peer_port: 2345 }]
    volumes: ["data:/data"]
    networks: [cluster_default]
volumes:
  data:
    driver: anybox/buttervolume:latest
networks:
  cluster_default:
    external: true
`;
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('ports-wait', { compose });
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node2', app.http, '--master', 'node1', '--slave', 'node2', '--wait');
});
afterAll(async () => {
  await disarm('node2');
  await destroy(app.http);
});

/** Sends one request on one connection, without retries. */
const fetchRelease = (node: string) =>
  must(node, 'curl', '-sS', '--fail', '--max-time', '25', 'http://127.0.0.1:2345/release');

it.each([
  ['on the same master', 'two', 'node1', 'node2'],
  ['during a move', 'three', 'node2', 'node1'],
] as const)(
  'a TCP connection to a stopped app is held and then served by the next release, %s',
  async (_, release, master, slave) => {
    await eventually(
      () => fetchRelease('node3'),
      (body) => body !== '',
    );
    await publish('ports-wait', { compose, release });
    const point = await arm('node2', `begin:start@${master}`, 'wait');
    const deploying = deploy('node2', app.http, '--master', master, '--slave', slave, '--wait');
    await point.reached();
    const responses = Promise.all(['node3', 'node1', 'node2'].map(fetchRelease));
    expect(
      await Promise.race([responses, new Promise((resolve) => setTimeout(resolve, 1_000, 'none'))]),
    ).toBe('none');
    await point.release();
    expect(await responses).toEqual([0, 1, 2].map(() => `${release}\n`));
    await deploying;
    expect(await fetchRelease('node3')).toBe(`${release}\n`);
  },
  240_000,
);
