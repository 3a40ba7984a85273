// The routes follow the records in Consul, also if these are edited manually or a proxy or a peer crashes.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { haproxyCommand } from './haproxy.ts';
import { waitUntilIdle } from './moves.ts';
import { waitForPeer } from './peer-settings.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  requestVia,
  rootCertificate,
  runOn,
} from './support.ts';

const HOST = 'routing.lab';
let app: PublishedApp;
let ca: string;

const key = () => `app/${app.name}`;
const readRecord = () => must('node1', 'consul', 'kv', 'get', key());
const writeRecord = (text: string) => must('node3', 'consul', 'kv', 'put', key(), text.trim());

/** Waits until the app responds through every node, over HTTP and HTTPS. */
async function expectServed(host = HOST, timeoutMs = 60_000): Promise<void> {
  await Promise.all(
    NODES.flatMap((node) =>
      [{}, { ca }].map((scheme) =>
        eventually(
          () => requestVia(node, { host, path: '/release', ...scheme }),
          ({ status, body }) => status === 200 && body === 'one\n',
          timeoutMs,
        ),
      ),
    ),
  );
}

/** Kills a container's main process without involving Docker, as a crash or the kernel would. */
async function crash(node: NodeName, container: string): Promise<void> {
  const pid = await must(node, 'docker', 'inspect', '--format', '{{.State.Pid}}', container);
  await must(node, 'kill', '-9', pid.trim());
}

beforeAll(async () => {
  app = await publish('routing');
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  ca = await rootCertificate('node1');
});
afterAll(async () => {
  await must('node1', 'docker', 'start', 'covey-peer');
  await waitUntilIdle([app]);
  await destroy(app.http);
  await dropSnapshots(app);
});

describe('a manual edit of a record', () => {
  it('takes effect on every node, with a median delay under one second', async () => {
    const good = await readRecord();
    const times: number[] = [];
    try {
      for (let round = 0; round < 7; round++) {
        const host = `edit${round}.routing.lab`;
        await writeRecord(good.replaceAll(HOST, host));
        const startedAt = performance.now();
        await expectServed(host);
        times.push(performance.now() - startedAt);
        const oldHostResponse = await requestVia('node2', { host: HOST, path: '/release' });
        expect(oldHostResponse.status).toBe(503);
      }
    } finally {
      await writeRecord(good);
    }
    await expectServed();
    const median = times.toSorted((a, b) => a - b)[3];
    process.stderr.write(`a hand edit is live on three nodes after ${times.map(Math.round).join(', ')} ms\n`);
    expect(median).toBeLessThan(1_000);
  });

  const withBadDirective = (good: string) =>
    JSON.stringify({ ...JSON.parse(good), caddyfile: `http://${HOST} {\n    no_such_directive\n}\n` });

  it.each([
    ['an unknown Caddy directive', withBadDirective, 'no_such_directive'],
    ['invalid JSON', () => '{ "broken": ', 'is not valid JSON'],
  ])('with %s leaves the routes unchanged, and is reported until it is fixed', async (_, spoil, problem) => {
    const good = await readRecord();
    await writeRecord(spoil(good));
    try {
      const { exitCode, stdout } = await eventually(
        () => covey('node2', 'status'),
        ({ stdout }) => stdout.includes(problem),
      );
      expect(stdout).toContain(app.name);
      expect(exitCode).not.toBe(0);
      await expectServed();
    } finally {
      await writeRecord(good);
    }
    // This also waits for the retry of any replication that the broken record made fail.
    await eventually(
      () => covey('node2', 'status'),
      ({ exitCode }) => exitCode === 0,
    );
  });
});

describe('a proxy that crashes', () => {
  it.each([
    ['covey-haproxy', 'node1'],
    ['covey-haproxy', 'node2'],
    ['covey-caddy', 'node1'],
  ] as const)('%s on %s restarts with the routes that changed while it was down', async (container, node) => {
    const good = await readRecord();
    const host = `${container}.${node}.lab`;
    await crash(node, container);
    try {
      await writeRecord(good.replaceAll(HOST, host));
      await expectServed(host);
    } finally {
      await writeRecord(good);
    }
    await expectServed();
  });
});

describe('nodes that disagree about an app’s master', () => {
  /** Edits the domain map of a node's HAProxy to simulate an outdated view of the records. */
  const setRoute = (node: NodeName, host: string, backend: string) =>
    haproxyCommand(node, `set map /var/lib/covey/haproxy/domains.map ${host} ${backend}`);

  it('reject a request quickly instead of forwarding it in a loop', async () => {
    await setRoute('node1', HOST, 'node-node2');
    try {
      const startedAt = Date.now();
      expect((await requestVia('node2', { host: HOST, path: '/release' })).status).toBe(503);
      await expect(requestVia('node2', { host: HOST, path: '/release', ca })).rejects.toThrow();
      expect(Date.now() - startedAt).toBeLessThan(10_000);
    } finally {
      await setRoute('node1', HOST, 'node-node1');
    }
    expect((await requestVia('node2', { host: HOST, path: '/release', ca })).status).toBe(200);
  });
});

describe('a peer that is killed', () => {
  it('does not interrupt apps and routes, and can be restarted', async () => {
    await must('node1', 'docker', 'kill', 'covey-peer');
    expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
    await must('node1', 'docker', 'start', 'covey-peer');
    await waitForPeer('node1');
    expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
  });

  it('stops an app after its restart if the record now names another master', async () => {
    const good = await readRecord();
    await must('node1', 'docker', 'kill', 'covey-peer');
    await writeRecord(JSON.stringify({ ...JSON.parse(good), master: 'node2' }));
    try {
      await must('node1', 'docker', 'start', 'covey-peer');
      await eventually(
        () => must('node1', 'docker', 'ps', '--format', '{{.Names}}'),
        (names) => !names.includes(app.project),
      );
      const mount = ['docker', 'run', '--rm', '-v', `${app.project}_data:/data`];
      const { exitCode, stderr } = await runOn('node1', [...mount, 'debian:trixie-slim', 'true']);
      expect(exitCode).not.toBe(0);
      expect(stderr).toMatch(/whose master is node2/);
    } finally {
      await writeRecord(good);
    }
    await must('node1', 'docker', 'restart', 'covey-peer');
    await expectServed();
  });
});
