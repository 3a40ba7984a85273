import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { crashCoordinator } from './coordinator.ts';
import { drill, expectNoFailedRequests } from './drill-app.ts';
import {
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
} from './support.ts';
import { startTraffic } from './traffic.ts';

const REPO = 'beside';
const HOST = `${REPO}.lab`;
const PLACEMENT = ['--master', 'node1', '--slave', 'node2'];
let app: PublishedApp;

/** Returns a compose file with one stateless service. `extra` adds lines to the service. */
const compose = (extra = '') => `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${HOST}, https://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [cluster_default]
${extra}
networks:
  cluster_default:
    external: true
`;

const publishRelease = (name: string, extra?: string) =>
  publish(REPO, { compose: compose(extra), release: name });

/** Returns the ID and name of each of the app's containers on its master. */
async function containers(): Promise<string[]> {
  const filter = `label=com.docker.compose.project=${app.project}`;
  const format = '{{.ID}} {{.Names}}';
  const listed = await must('node1', 'docker', 'ps', '--all', '--filter', filter, '--format', format);
  return listed.trim().split('\n');
}

/**
 * Checks that the app has one container, with the usual compose name, and that every node serves
 * the release `name`. Returns the container's ID and name.
 */
async function expectSingleContainer(name: string): Promise<string> {
  const [only = '', ...others] = await containers();
  expect(others).toEqual([]);
  expect(only.split(' ')[1]).toBe(`${app.project}-web-1`);
  for (const node of NODES) {
    const { status, body } = await requestVia(node, { host: HOST, path: '/release' });
    expect(`${status} ${body.trim()}`).toBe(`200 ${name}`);
  }
  return only;
}

beforeAll(async () => {
  app = await publishRelease('one');
  await destroy(app.http);
  await deploy('node3', app.http, ...PLACEMENT);
  const ca = await rootCertificate('node1');
  await eventually(
    () => requestVia('node1', { host: HOST, path: '/release', ca }),
    ({ status }) => status === 200,
  );
});
afterAll(() => destroy(app.http));

describe('a start-first deploy of an app without data', () => {
  it('replaces the previous release without holding or failing a request', async () => {
    const before = await expectSingleContainer('one');
    await publishRelease('two');
    const traffic = startTraffic(HOST, '/release');
    const { stdout } = await deploy('node3', app.http, ...PLACEMENT, '--verbose');
    expect((await traffic.end()).failed).toEqual([]);
    expect(stdout).toContain('start the new containers alongside the old ones');
    expect(stdout).not.toContain('hold new requests');
    expect(await expectSingleContainer('two')).not.toBe(before);
  });

  it('also applies to rollbacks, and no request fails', async () => {
    const traffic = startTraffic(HOST, '/release');
    for (const name of ['one', 'two']) {
      const { stdout, stderr, exitCode } = await covey('node2', 'rollback', app.name, '--yes', '--verbose');
      expect(`${exitCode} ${stderr}`).toMatch(/^0 /);
      expect(stdout).toContain('start the new containers alongside the old ones');
      await expectSingleContainer(name);
    }
    expect((await traffic.end()).failed).toEqual([]);
  });

  it('fails no request in a drill over HTTP and HTTPS through every node', async () => {
    expectNoFailedRequests(await drill(app, 'node2', ['--redeploy-only']), HOST);
    await expectSingleContainer('two');
  });

  it('leaves the previous release running if the new one does not start', async () => {
    const before = await expectSingleContainer('two');
    await publishRelease('broken', '    command: "false"');
    const traffic = startTraffic(HOST, '/release');
    const { exitCode, stderr } = await covey('node3', 'deploy', app.http, 'master', ...PLACEMENT);
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The operation was undone.');
    expect((await traffic.end()).failed).toEqual([]);
    expect(await expectSingleContainer('two')).toBe(before);
  });

  it('is not used if `covey.beside` is false: requests are held and the container keeps its name', async () => {
    await publishRelease('three', '    labels:\n      covey.beside: "false"');
    const traffic = startTraffic(HOST, '/release');
    const { stdout } = await deploy('node3', app.http, ...PLACEMENT, '--verbose');
    expect((await traffic.end()).failed).toEqual([]);
    expect(stdout).toContain('hold new requests');
    await expectSingleContainer('three');
  });
});

describe('the coordinator of a start-first deploy dies', () => {
  const killCoordinatorAt = (point: string, node: 'node1' | 'node2' = 'node2') =>
    crashCoordinator({
      node,
      point,
      command: ['deploy', app.http, 'master', ...PLACEMENT],
      of: app,
    });

  it('the previous release keeps running if it dies before the commit', async () => {
    const before = await expectSingleContainer('three');
    await publishRelease('four');
    const traffic = startTraffic(HOST, '/release');
    await killCoordinatorAt('begin:commit@node2');
    expect((await traffic.end()).failed).toEqual([]);
    expect(await expectSingleContainer('three')).toBe(before);
  });

  it('the previous release is still retired if it dies after the commit', async () => {
    const traffic = startTraffic(HOST, '/release');
    await killCoordinatorAt('begin:retire@node1');
    expect((await traffic.end()).failed).toEqual([]);
    await expectSingleContainer('four');
  });

  it('no request fails if it dies after the commit on the app’s own master', async () => {
    await publishRelease('five');
    const traffic = startTraffic(HOST, '/release');
    await killCoordinatorAt('begin:retire@node1', 'node1');
    expect((await traffic.end()).failed).toEqual([]);
    await expectSingleContainer('five');
  });
});

it('a container recreated manually with compose gets the name that the routes use', async () => {
  const before = await expectSingleContainer('five');
  const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
  const script = 'cd "$1"; docker compose --project-name "$2" up --detach --force-recreate';
  await must('node1', 'env', 'CONTAINER=$CONTAINER', 'sh', '-ec', script, 'sh', directory, app.project);
  await eventually(
    () => expectSingleContainer('five'),
    (now) => now !== before,
  );
});
