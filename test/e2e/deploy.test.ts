import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  rootCertificate,
  runOn,
} from './support.ts';

const HOST = 'deploy.lab';
let app: PublishedApp;
let firstRecord: Record<string, unknown>;

beforeAll(async () => {
  app = await publish('deploy', { release: 'one' });
  await destroy(app.http);
});
afterAll(() => destroy(app.http));

describe('a new app', () => {
  it('is not deployed by `--plan`, which only prints the plan', async () => {
    const { exitCode, stdout } = await covey(
      'node2',
      'app',
      'deploy',
      app.http,
      'master',
      '--master',
      'node1',
      '--replica',
      'node2',
      '--plan',
    );
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(/build/);
    expect(await record(app.name)).toBeUndefined();
    expect(await must('node1', 'ls', '/deploy')).not.toContain(app.name);
  });

  it('is deployed through a node that is neither its master nor its slave', async () => {
    await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
    firstRecord = (await record(app.name)) ?? {};
    expect(firstRecord).toMatchObject({
      repo_url: app.http.replace(/\.git$/, ''),
      branch: 'master',
      master: 'node1',
      slave: 'node2',
      domains: [HOST],
      urls: `http://${HOST},https://${HOST}`,
      ct: { web: `${app.project}-web-1` },
      volumes: [`${app.project}_data`],
      previous_deploy_id: null,
      commit: app.commit,
    });
    expect(firstRecord.deploy_date).toMatch(/^\d{4}-\d\d-\d\dT\d{6}\.\d{6}$/);
  });

  it('is reachable with `covey exec` and `covey logs` from other nodes', async () => {
    const command = ['sh', '-c', 'cat; echo seen > /proc/1/fd/1; exit 7'];
    const result = await runOn('node3', ['covey', 'exec', app.name, '--', ...command], { input: 'given' });
    expect([result.exitCode, result.stdout]).toEqual([7, 'given']);
    await eventually(
      () => covey('node2', 'logs', app.name),
      ({ stdout }) => stdout.includes('seen'),
    );
  });

  it.each(NODES)('is served over HTTP and HTTPS through %s', async (node) => {
    const ca = await rootCertificate('node1');
    expect(await requestVia(node, { host: HOST, path: '/release' })).toMatchObject({
      status: 200,
      body: 'one\n',
    });
    const tls = await eventually(
      () => requestVia(node, { host: HOST, path: '/release', ca }),
      ({ status }) => status === 200,
    );
    expect(tls.body).toBe('one\n');
  });

  it.each(NODES)('receives the address of a client that connects through %s', async (node) => {
    const nodeAddress = (await must(node, 'hostname', '-i')).trim().split(' ')[0];
    const page = await must(node, 'curl', '-s', '-H', `Host: ${HOST}`, `http://${nodeAddress}/peer`);
    expect(page).toContain(`x-forwarded-for: ${nodeAddress}`);
    expect(page).toContain(`x-real-ip: ${nodeAddress}`);
    expect(page).toContain('x-forwarded-proto: http');
  });

  it('has its directory, container, volume and Consul service in the documented locations', async () => {
    const directory = `/deploy/${app.name}-${firstRecord.deploy_id}`;
    expect(await must('node1', 'cat', `${directory}/.env`)).toContain(`COMPOSE_PROJECT_NAME=${app.project}`);
    expect(
      await must('node1', 'sh', '-c', `cd ${directory} && docker compose ps --format '{{.Name}}'`),
    ).toContain(`${app.project}-web-1`);
    expect(
      await must(
        'node1',
        'docker',
        'inspect',
        '--format',
        '{{.HostConfig.LogConfig}}',
        `${app.project}-web-1`,
      ),
    ).toContain('max-size:10m');
    expect(await must('node2', 'ls', directory)).toContain('docker-compose.yml');
    expect((await runOn('node3', ['ls', directory])).exitCode).not.toBe(0);
    expect(
      await must('node1', 'btrfs', 'subvolume', 'show', `/var/lib/buttervolume/volumes/${app.project}_data`),
    ).toContain('UUID');
    expect(
      await must('node1', 'docker', 'volume', 'inspect', '--format', '{{.Driver}}', `${app.project}_data`),
    ).toContain('anybox/buttervolume:latest');
    expect(await must('node1', 'consul-api', 'agent/services')).toContain(app.name);
  });

  it("does not receive requests for an undeclared host, which get HAProxy's 503", async () => {
    expect((await requestVia('node2', { host: 'nobody.lab' })).status).toBe(503);
  });
});

describe('a redeploy', () => {
  it('keeps the data, snapshots it first, and removes the previous release directory', async () => {
    expect((await requestVia('node3', { host: HOST, path: '/notes', form: { text: 'kept' } })).status).toBe(
      201,
    );
    app = await publish('deploy', { release: 'two' });
    await deploy('node2', app.http, '--master', 'node1', '--replica', 'node2');
    expect((await requestVia('node2', { host: HOST, path: '/release' })).body).toBe('two\n');
    expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
    const current = await record(app.name);
    expect(current).toMatchObject({ previous_deploy_id: firstRecord.deploy_id, commit: app.commit });
    const snapshots = await must('node1', 'ls', '/var/lib/buttervolume/snapshots');
    const newest = snapshots
      .split('\n')
      .filter((name) => name.startsWith(`${app.project}_data@`))
      .sort()
      .at(-1);
    expect(await must('node1', 'cat', `/var/lib/buttervolume/snapshots/${newest}/notes`)).toBe('text=kept\n');
    for (const node of ['node1', 'node2']) {
      const directories = (await must(node, 'ls', '/deploy'))
        .split('\n')
        .filter((name) => name.startsWith(app.name));
      expect(directories).toEqual([`${app.name}-${current?.deploy_id}`]);
    }
  });

  it('runs only once for the same request ID', async () => {
    const id = `once-${Date.now()}`;
    await deploy('node1', app.http, '--master', 'node1', '--replica', 'node2', '--request-id', id);
    const before = await record(app.name);
    await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--request-id', id);
    expect(await record(app.name)).toEqual(before);
  });
});

describe('a broken release', () => {
  interface Broken {
    compose?: string | ((good: string) => string);
    files?: Record<string, string | null>;
  }
  const broken: [string, Broken, RegExp][] = [
    [
      'does not build',
      { files: { Dockerfile: 'FROM debian:trixie-slim\nRUN exit 7\n' } },
      /exit code: 7|exited with|did not complete/,
    ],
    ['exits at startup', { files: { 'server.pl': 'die "no luck\\n";' } }, /no luck/],
    ['has no compose file', { files: { 'docker-compose.yml': null } }, /compose/],
    ['has an invalid compose file', { compose: 'services: [' }, /yaml|compose/i],
    [
      'has an invalid CADDYFILE',
      { compose: (text: string) => text.replace('reverse_proxy http', 'reverse_proxy { http') },
      /CADDYFILE/,
    ],
    [
      'has an unknown Caddy directive',
      { compose: (text: string) => text.replace('reverse_proxy', 'no_such_directive') },
      /no_such_directive/,
    ],
    [
      'is not on cluster_default',
      { compose: (text: string) => text.replace('    networks: [cluster_default]\n', '') },
      /cluster_default/,
    ],
    [
      'has no container for $CONTAINER',
      { compose: (text: string) => text.replace('build: .', 'build: .\n    scale: 0') },
      /container/,
    ],
  ];

  it.each(broken)(
    'is not deployed and changes nothing if it %s',
    async (_label, { compose = composeFile(HOST), files = {} }, message) => {
      const before = await record(app.name);
      const text = typeof compose === 'string' ? compose : compose(composeFile(HOST));
      await publish('deploy', { release: 'broken', compose: text, files });
      const nodes = ['--master', 'node1', '--replica', 'node2'];
      const { exitCode, stdout, stderr } = await covey(
        'node3',
        'app',
        'deploy',
        app.http,
        'master',
        ...nodes,
      );
      expect(exitCode).not.toBe(0);
      expect(stderr, `exit status ${exitCode} after: ${stdout}`).toMatch(message);
      expect(await record(app.name)).toEqual(before);
      expect(await requestVia('node2', { host: HOST, path: '/release' })).toMatchObject({
        status: 200,
        body: 'two\n',
      });
      expect((await requestVia('node3', { host: HOST, path: '/notes' })).body).toBe('text=kept\n');
      for (const node of ['node1', 'node2']) {
        const directories = (await must(node, 'ls', '/deploy'))
          .split('\n')
          .filter((name) => name.startsWith(app.name));
        expect(directories).toEqual([`${app.name}-${before?.deploy_id}`]);
      }
    },
  );
});

describe('an app that follows its branch', () => {
  const expectRelease = (text: string) =>
    eventually(
      () => requestVia('node2', { host: HOST, path: '/release' }),
      ({ body }) => body === `${text}\n`,
      180_000,
    );

  it('deploys the latest commit, and deploys again when any node receives a webhook', async () => {
    await publish('deploy', { release: 'three' });
    const output = await must('node3', 'covey', 'app', 'follow', 'on', app.name, '--webhook', '--json');
    const { url, secret } = JSON.parse(output) as { url: string; secret: string };
    await expectRelease('three');
    const { commit } = await publish('deploy', { release: 'four' });
    const hook = `https://127.0.0.1:7700${new URL(url).pathname}`;
    const push = ['--header', `X-Gitlab-Token: ${secret}`, '--data', '{"ref": "refs/heads/master"}'];
    await must('node2', 'curl', '--silent', '--fail', '--insecure', ...push, hook);
    await expectRelease('four');
    await eventually(
      () => record(app.name),
      (current) => current?.commit === commit,
    );
    expect(await record(app.name)).toMatchObject({ master: 'node1', slave: 'node2' });
    expect(await must('node1', 'covey', 'app', 'history', app.name)).toContain('(follow)');
    await must('node1', 'covey', 'app', 'follow', 'off', app.name);
  });
});

describe('destroy', () => {
  it('removes everything of the app except its snapshots', async () => {
    const { exitCode } = await covey('node2', 'app', 'destroy', app.http, 'master', '--yes');
    expect(exitCode).toBe(0);
    expect(await record(app.name)).toBeUndefined();
    for (const node of NODES) {
      expect(await must(node, 'docker', 'ps', '--all', '--format', '{{.Names}}')).not.toContain(app.project);
      expect(await must(node, 'docker', 'volume', 'ls', '--quiet')).not.toContain(app.project);
      expect(await must(node, 'ls', '/deploy')).not.toContain(app.name);
      expect(await must(node, 'ls', '/var/lib/buttervolume/volumes')).not.toContain(app.project);
      expect(await must(node, 'consul-api', 'agent/services')).not.toContain(app.name);
      expect((await requestVia(node, { host: HOST })).status).toBe(503);
    }
    expect(await must('node1', 'ls', '/var/lib/buttervolume/snapshots')).toContain(`${app.project}_data@`);
  });
});
