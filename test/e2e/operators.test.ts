// What the scripts of the old handler's operators rely on: Consul events, the maintenance key, `HAPROXY`
// and the old spellings of commands. The tests run in order, on one app.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { readLog } from './container-log.ts';
import { arm, disarm } from './fault-injection.ts';
import { expectRoles } from './placement.ts';
import {
  composeFile,
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
} from './support.ts';

const HOST = 'operators.lab';
const ssh = `  ssh:
    build: .
    environment:
      HAPROXY: '{
          "ssh-config-name": {
            "frontend": {
              "mode": "tcp",
              "bind": ["*:2222"]
            },
            "backends": [{
              "name": "ssh-service",
              "use_backend_option": "",
              "port": "8000",
              "peer_port": "2222"
            }]
          }
        }'
    volumes: ["data:/data"]
    networks: [cluster_default]
`;
let app: PublishedApp;

const publishRelease = (release: string) =>
  publish('operators', { compose: composeFile(HOST, ssh), release });
const payload = (fields: object) => JSON.stringify({ repo: app.http, branch: 'master', ...fields });

beforeAll(async () => {
  app = await publishRelease('one');
  await destroy(app.http);
});
afterAll(async () => {
  await disarm('node2');
  await must('node1', 'consul', 'kv', 'delete', `maintenance/${app.name}`);
  await destroy(app.http);
  await dropSnapshots(app);
});

/** Fires a Consul event on a node, as operators' scripts do. Returns the event's ID. */
async function fireEvent(node: string, name: string, payload: string): Promise<string> {
  const output = await must(node, 'consul', 'event', `-name=${name}`, payload);
  return /Event ID: (\S+)/.exec(output)?.[1] ?? '';
}

/** Sends one request on one connection to the app's TCP port, without retries. */
const fetchReleaseOverTcp = (node: string) =>
  must(node, 'curl', '-sS', '--fail', '--max-time', '25', 'http://127.0.0.1:2222/release');

describe('consul event', () => {
  it('deploys from an SSH URL when fired on a node that is neither master nor slave', async () => {
    const id = await fireEvent(
      'node3',
      'deploy',
      JSON.stringify({ repo: app.ssh, branch: 'master', master: 'node1', slave: 'node2' }),
    );
    const deployed = await eventually(
      () => record(app.name),
      (now) => now?.deploy_id === id,
      180_000,
    );
    expect(deployed).toMatchObject({ master: 'node1', slave: 'node2' });
    expect(
      (
        await eventually(
          () => requestVia('node2', { host: HOST, path: '/release' }),
          ({ status }) => status === 200,
        )
      ).body,
    ).toBe('one\n');
  });

  it('is logged as an error on every node if its name is unknown or its payload is invalid', async () => {
    const before = await record(app.name);
    const name = `unknown-${randomUUID().slice(0, 8)}`;
    await fireEvent('node2', name, '{}');
    await fireEvent('node2', 'deploy', `{"repo": "${name}"}`);
    for (const node of NODES) {
      await eventually(
        () => readLog(node, { since: new Date(Date.now() - 300_000).toISOString() }),
        (log) =>
          log.includes(`Unknown event name: ${name}`) &&
          log.includes('Wrong event payload format. Please provide json: '),
      );
    }
    expect(await record(app.name)).toEqual(before);
  });
});

describe('maintenance', () => {
  it.each([
    ['enabled with a Consul key', ['consul', 'kv', 'put'], ['consul', 'kv', 'delete']],
    ['enabled with the CLI', undefined, undefined],
  ])('%s serves the maintenance page on every path until it is disabled', async (_how, put, remove) => {
    const key = `maintenance/${app.name}`;
    await must('node2', ...(put ? [...put, key, 'x'] : ['covey', 'app', 'maintenance', 'on', app.name]));
    for (const node of NODES) {
      const page = await eventually(
        () => requestVia(node, { host: HOST, path: '/any/path' }),
        ({ status }) => status === 503,
      );
      expect(page.headers['retry-after']).toMatch(/^\d+$/);
      expect(page.body).toContain('<html');
    }
    expect(await must('node3', 'covey', 'app', 'list')).toMatch(/maintenance/);
    await must('node3', ...(remove ? [...remove, key] : ['covey', 'app', 'maintenance', 'off', app.name]));
    for (const node of NODES) {
      await eventually(
        () => requestVia(node, { host: HOST, path: '/release' }),
        ({ status }) => status === 200,
      );
    }
  });
});

describe('HAPROXY', () => {
  it('is rendered exactly, with an IPv6 bind next to the IPv4 bind', async () => {
    // Poll, because the previous test's maintenance has just ended and each node renders
    // separately.
    const rendered = async (node: string, text: string) =>
      eventually(
        () => must(node, 'cat', '/var/lib/covey/haproxy/haproxy.cfg'),
        (config) => config.includes(text),
      );
    await rendered(
      'node1',
      `frontend front-ssh-config-name
    mode tcp
    bind *:2222
    bind [::]:2222 v6only
    use_backend backend-ssh-service

backend backend-ssh-service
    mode tcp
    server node1 ${app.project}-ssh-1:8000
`,
    );
    await rendered('node2', ' verifyhost node1 alpn covey-port-2222\n');
    await rendered('node1', `    server :local ${await lab.address('node1')}:2222\n`);
  });

  it.each(NODES)('serves the port on %s', async (node) => {
    const output = await eventually(
      () => fetchReleaseOverTcp(node),
      () => true,
      20_000,
    );
    expect(output).toBe('one\n');
  });

  it.each([
    ['on the same master', 'two', 'node1', 'node2'],
    ['during a move', 'three', 'node2', 'node1'],
  ])(
    'holds a connection to the stopped app for its next release, %s',
    async (_, release, master, replica) => {
      await publishRelease(release);
      const point = await arm('node2', `begin:start@${master}`, 'wait');
      const placement = ['--master', master, '--replica', replica];
      const deploying = covey('node2', 'app', 'deploy', app.http, 'master', ...placement, '--wait');
      await point.reached(deploying);
      const responses = Promise.all(NODES.map(fetchReleaseOverTcp));
      try {
        expect(await Promise.race([responses, sleep(1_000, 'none')])).toBe('none');
      } finally {
        await point.release();
      }
      expect(await responses).toEqual(NODES.map(() => `${release}\n`));
      expect(await deploying).toMatchObject({ exitCode: 0 });
      expect(await fetchReleaseOverTcp('node3')).toBe(`${release}\n`);
    },
  );
});

describe('covey debug event', () => {
  it('follows an event until it is done with --wait, and another node lists the event', async () => {
    const { commit } = await publishRelease('four');
    const event = ['debug', 'event', 'deploy', payload({ master: 'node2' })];
    const fired = await covey('node3', ...event, '--wait', '--json');
    expect([fired.exitCode, fired.stderr]).toEqual([0, '']);
    const states = fired.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { id: string; state: string });
    expect([states[0]?.state, states.at(-1)?.state]).toEqual(['fired', 'done']);
    const id = String(states[0]?.id);
    expect(await record(app.name)).toMatchObject({ master: 'node2', slave: null, deploy_id: id, commit });
    // The event names no replica, so node1 must discard the release.
    await expectRoles(app, 2);
    const listed = await covey('node1', 'debug', 'event', '--json');
    expect(JSON.parse(listed.stdout)).toMatchObject({
      enabled: true,
      events: expect.arrayContaining([expect.objectContaining({ id, state: 'done', apps: [app.name] })]),
    });
  });

  it('fails with the error of a rejected operation, and does not fire an invalid event', async () => {
    const refused = await covey('node2', 'debug', 'event', 'deploy', payload({ master: 'nobody' }), '--wait');
    expect(refused.exitCode).toBe(65);
    expect(refused.stderr).toContain('Cannot use nobody as the master: there is no such node.');
    const invalid = await covey('node2', 'debug', 'event', 'deploy', payload({}));
    expect([invalid.exitCode, invalid.stdout]).toEqual([65, '']);
    expect(invalid.stderr).toContain('master: ');
  });
});

// This is the only lab test with the old spellings. The unit tests have the complete table.
it('the old spellings of commands and flags still deploy, show and destroy an app', async () => {
  await must(
    'node3',
    'covey',
    'app',
    'deploy',
    app.http,
    'master',
    '--master',
    'node2',
    '--replica',
    'node3',
    '--wait',
  );
  expect(await record(app.name)).toMatchObject({ master: 'node2', slave: 'node3' });
  expect(await must('node3', 'covey', 'app', 'list')).toMatch(/^operators\S* .*node2 +node3 /m);
  const { stdout } = await covey('node3', 'app', 'show', app.name, '--json');
  expect(JSON.parse(stdout)).toMatchObject({ app: { master: 'node2', slave: 'node3' } });
  await must('node3', 'covey', 'app', 'destroy', app.http, 'master', '--yes', '--wait');
  expect(await record(app.name)).toBeUndefined();
});
