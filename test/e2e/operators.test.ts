import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  rootCertificate,
  runOn,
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

beforeAll(async () => {
  app = await publish('operators', { compose: composeFile(HOST, ssh) });
  await destroy(app.http);
});
afterAll(() => destroy(app.http));

/** Fires a Consul event on a node, as operators' scripts do. Returns the event's ID. */
async function fireEvent(node: string, name: string, payload: string): Promise<string> {
  const output = await must(node, 'consul', 'event', `-name=${name}`, payload);
  return /Event ID: (\S+)/.exec(output)?.[1] ?? '';
}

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
        () => runOn(node, ['docker', 'logs', '--since', '5m', 'covey-peer']),
        ({ stdout }) =>
          stdout.includes(`Unknown event name: ${name}`) &&
          stdout.includes('Wrong event payload format. Please provide json: '),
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
    await must('node2', ...(put ? [...put, key, 'x'] : ['covey', 'maintenance', 'on', app.name]));
    for (const node of NODES) {
      const page = await eventually(
        () => requestVia(node, { host: HOST, path: '/any/path' }),
        ({ status }) => status === 503,
      );
      expect(page.headers['retry-after']).toMatch(/^\d+$/);
      expect(page.body).toContain('<html');
    }
    expect(await must('node3', 'covey', 'apps')).toMatch(/maintenance/);
    await must('node3', ...(remove ? [...remove, key] : ['covey', 'maintenance', 'off', app.name]));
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
      () => must(node, 'curl', '-sf', '--max-time', '5', 'http://127.0.0.1:2222/release'),
      () => true,
      20_000,
    );
    expect(output).toBe('one\n');
  });
});

describe('a manual edit of a record', () => {
  it('that breaks the JSON leaves the routes unchanged, and is reported until it is fixed', async () => {
    const key = `app/${app.name}`;
    const good = await must('node1', 'consul', 'kv', 'get', key);
    await must('node1', 'consul', 'kv', 'put', key, '{ "broken": ');
    try {
      await eventually(
        () => covey('node2', 'status'),
        ({ stdout }) => stdout.includes(`app/${app.name} is not valid JSON`),
      );
      for (const node of NODES)
        expect((await requestVia(node, { host: HOST, path: '/release' })).status).toBe(200);
    } finally {
      await must('node1', 'consul', 'kv', 'put', key, good.trim());
    }
    // Wait for the retry of any replication that the broken record made fail.
    await eventually(
      () => covey('node2', 'status'),
      ({ exitCode }) => exitCode === 0,
    );
  });
});

describe('a peer that is killed', () => {
  it('does not interrupt apps and routes, and can be restarted', async () => {
    await must('node1', 'docker', 'kill', 'covey-peer');
    expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
    await must('node1', 'docker', 'start', 'covey-peer');
    await eventually(
      () => must('node1', 'covey', 'health'),
      () => true,
    );
    expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');
  });

  it('stops an app after its restart if the record now names another master', async () => {
    const key = `app/${app.name}`;
    const good = await must('node2', 'consul', 'kv', 'get', key);
    await must('node1', 'docker', 'kill', 'covey-peer');
    await must('node2', 'consul', 'kv', 'put', key, JSON.stringify({ ...JSON.parse(good), master: 'node2' }));
    try {
      await must('node1', 'docker', 'start', 'covey-peer');
      await eventually(
        () => must('node1', 'docker', 'ps', '--format', '{{.Names}}'),
        (names) => !names.includes(app.project),
      );
      const mount = [
        'docker',
        'run',
        '--rm',
        '-v',
        `${app.project}_data:/data`,
        'debian:trixie-slim',
        'true',
      ];
      const { exitCode, stderr } = await runOn('node1', mount);
      expect(exitCode).not.toBe(0);
      expect(stderr).toMatch(/whose master is node2/);
    } finally {
      await must('node2', 'consul', 'kv', 'put', key, good.trim());
    }
    await must('node1', 'docker', 'restart', 'covey-peer');
    await eventually(
      () => requestVia('node3', { host: HOST, path: '/notes' }),
      ({ status }) => status === 200,
    );
    await deploy('node1', app.http, '--master', 'node1', '--slave', 'node2');
  });
});

describe('nodes that disagree about an app’s master', () => {
  /** Edits the domain map of a node's HAProxy to simulate an outdated view of the records. */
  const setRoute = (node: NodeName, host: string, backend: string) =>
    must(
      node,
      ...['docker', 'exec', 'covey-peer', 'node', '-e'],
      `const socket = require('net').connect('/run/covey/haproxy.sock');
       socket.end('set map /var/lib/covey/haproxy/domains.map ${host} ${backend}\\n');
       socket.on('data', (data) => process.stdout.write(data));`,
    );

  it('reject a request quickly instead of forwarding it in a loop', async () => {
    const ca = await rootCertificate('node1');
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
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
