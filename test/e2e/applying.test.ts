import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import {
  covey,
  deploy,
  destroy,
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

const HOST = 'applying.lab';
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
  app = await publish('applying');
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  ca = await rootCertificate('node1');
});
afterAll(() => destroy(app.http));

describe('a manual edit of a record', () => {
  it('takes effect on every node, with a median delay under one second', async () => {
    const good = await readRecord();
    const times: number[] = [];
    try {
      for (let round = 0; round < 7; round++) {
        const host = `edit${round}.applying.lab`;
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

  it('leaves the routes unchanged if it is invalid, and status reports the bad directive', async () => {
    const good = await readRecord();
    const broken = { ...JSON.parse(good), caddyfile: `http://${HOST} {\n    no_such_directive\n}\n` };
    await writeRecord(JSON.stringify(broken));
    try {
      const statusResult = await eventually(
        () => covey('node2', 'status'),
        ({ stdout }) => stdout.includes('no_such_directive'),
      );
      expect(statusResult.stdout).toContain(app.name);
      expect(statusResult.exitCode).not.toBe(0);
      await expectServed();
    } finally {
      await writeRecord(good);
    }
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

describe('a cluster without a Consul majority', () => {
  const consul = async (command: 'kill' | 'start') => {
    for (const node of ['node2', 'node3']) await must(node, 'docker', command, 'covey-consul');
  };

  it('keeps serving its apps, even across a reboot, and deploys again once the majority returns', async () => {
    const { status } = await requestVia('node2', { host: HOST, path: '/notes', form: { text: 'kept' } });
    expect(status).toBe(201);
    await consul('kill');
    try {
      await eventually(
        () => runOn('node1', ['consul', 'kv', 'put', 'any', 'x']),
        ({ exitCode }) => exitCode !== 0,
      );
      await expectServed();
      const refused = await covey('node3', 'deploy', app.http, 'master', '--master', 'node2');
      expect(refused.exitCode).not.toBe(0);
      await lab.kill('node1');
      await lab.start('node1');
      await expectServed(HOST, 240_000);
      expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
    } finally {
      await consul('start');
    }
    for (const node of NODES)
      await eventually(
        async () => (await must(node, 'covey', 'nodes')).split(' alive ').length,
        (alive) => alive === NODES.length + 1,
        120_000,
      );
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1', '--wait');
    ca = await rootCertificate('node2');
    await expectServed();
    expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
  });
});
