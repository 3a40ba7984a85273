// Start-first deploys and rollbacks of an app from `covey app deploy`. The tests run in order.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { crashCoordinator } from './coordinator.ts';
import { drill, expectNoFailedRequests } from './drill-app.ts';
import { disarm } from './fault-injection.ts';
import { waitUntilIdle } from './moves.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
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
import { startTraffic } from './traffic.ts';

const REPO = 'start-first';
const HOST = `${REPO}.lab`;
const PLACEMENT = ['--master', 'node1', '--replica', 'node2'];
const CHANGED_DB = { db: '    environment: { CHANGED: "1" }' };
let app: PublishedApp;

/** The service with data. It counts its connections in a file. `$` is doubled for compose. */
const DB_SCRIPT = `
  use strict; use IO::Socket::INET; $$SIG{TERM} = sub { exit 0 };
  my $$server = IO::Socket::INET->new(LocalPort => 7000, Listen => 64, ReuseAddr => 1) or die;
  while (my $$client = $$server->accept) {
    open my $$in, '<', '/data/count'; my $$count = (<$$in> // 0) + 1;
    open my $$out, '>', '/data/count' or die; print {$$out} $$count; close $$out;
    print {$$client} $$count; close $$client;
  }`;

/** The web service. It serves GET /release, and GET /count by calling the `db` service by name. */
const WEB_SCRIPT = `
  use strict; use IO::Socket::INET; $SIG{TERM} = sub { exit 0 };
  open my $file, '<', '/srv/release'; my $release = <$file>;
  my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1) or die;
  while (my $client = $server->accept) {
    my $request = <$client> // next;
    while (defined(my $line = <$client>)) { last if $line =~ /^\\r?\\n$/ }
    my ($status, $body) = ('200 OK', $release);
    if ($request =~ m{ /count }) {
      my $store = IO::Socket::INET->new(PeerAddr => 'db', PeerPort => 7000);
      ($status, $body) = $store ? ('200 OK', <$store>) : ('500 No store', '');
    }
    print {$client} "HTTP/1.1 $status\\r\\nContent-Length: " . length($body) . "\\r\\nConnection: close\\r\\n\\r\\n$body";
    close $client;
  }`;

const compose = ({ web = '', db = '' } = {}) => `services:
  web:
    build: .
    restart: unless-stopped
    depends_on: [db]
    labels:
      covey.beside: "true"
    environment:
      CADDYFILE: |
        http://${HOST}, https://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [default, cluster_default]
${web}
  db:
    image: debian:trixie-slim
    restart: unless-stopped
    command: ["perl", "-e", ${JSON.stringify(DB_SCRIPT)}]
    volumes: ["data:/data"]
${db}
volumes:
  data:
    driver: anybox/buttervolume:latest
networks:
  cluster_default:
    external: true
`;

const publishRelease = (name: string, more?: { web?: string; db?: string }) =>
  publish(REPO, { compose: compose(more), release: name, files: { 'server.pl': WEB_SCRIPT } });

/**
 * Returns the ID and name of a service's container on the master, and checks that it is the only
 * one.
 */
async function onlyContainer(service: string): Promise<string> {
  const filters = [`project=${app.project}`, `service=${service}`].flatMap((label) => [
    '--filter',
    `label=com.docker.compose.${label}`,
  ]);
  const format = '{{.ID}} {{.Names}}';
  const [one = '', ...more] = (await must('node1', 'docker', 'ps', '--all', ...filters, '--format', format))
    .trim()
    .split('\n');
  expect(more).toEqual([]);
  expect(one).toMatch(new RegExp(` ${app.project}-${service}-1$`));
  return one;
}

async function expectRelease(name: string): Promise<void> {
  for (const node of NODES) {
    const { status, body } = await requestVia(node, { host: HOST, path: '/release' });
    expect(`${status} ${body.trim()}`).toBe(`200 ${name}`);
  }
}

/** Returns the number of requests to the `db` service, including this one. */
const count = async () => Number((await requestVia('node2', { host: HOST, path: '/count' })).body);

/** Sends requests that need both services through every node, at most until the test ends. */
function startRequests() {
  const traffic = startTraffic(HOST, '/count');
  onTestFinished(async () => void (await traffic.end()));
  return traffic;
}

beforeAll(async () => {
  app = await publishRelease('one');
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node3', app.http, ...PLACEMENT);
});
afterAll(async () => {
  for (const node of NODES) {
    await disarm(node);
    await must(node, 'docker', 'start', 'covey-peer');
  }
  await waitUntilIdle([app]);
  await destroy(app.http);
  await dropSnapshots(app);
});

it('a start-first deploy replaces only the stateless service, and no request is held or fails', async () => {
  const [web, db] = [await onlyContainer('web'), await onlyContainer('db')];
  const before = await count();
  await publishRelease('two');
  const traffic = startRequests();
  const { stdout } = await deploy('node3', app.http, ...PLACEMENT, '--verbose');
  expect((await traffic.end()).failed).toEqual([]);
  expect(stdout).toContain('start the new containers of web alongside the old ones');
  expect(stdout).not.toContain('hold new requests');
  await expectRelease('two');
  expect(await onlyContainer('db')).toBe(db);
  expect(await onlyContainer('web')).not.toBe(web);
  expect(await count()).toBeGreaterThan(before);
});

it('a start-first deploy that fails leaves the old containers running and loses no write', async () => {
  const [web, db] = [await onlyContainer('web'), await onlyContainer('db')];
  await publishRelease('broken', { web: '    command: "false"' });
  const traffic = startRequests();
  const before = await count();
  const { exitCode, stderr } = await covey('node3', 'app', 'deploy', app.http, 'master', ...PLACEMENT);
  const after = await count();
  expect((await traffic.end()).failed).toEqual([]);
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('The operation was undone.');
  expect([await onlyContainer('web'), await onlyContainer('db')]).toEqual([web, db]);
  expect(after).toBeGreaterThan(before);
});

it('a rollback shows its plan and the data loss, and changes nothing without confirmation', async () => {
  const plan = await must('node3', 'covey', 'rollback', app.name, '--plan');
  expect(plan).toMatch(/is rolled back from [0-9a-f]{10} .*to [0-9a-f]{10} /);
  expect(plan).toMatch(/Volume data is restored from snapshot .* loses the writes/);
  expect((await covey('node3', 'rollback', app.name)).stderr).toMatch(/Cannot ask for confirmation/);
  await expectRelease('two');
});

it('a code-only rollback also starts the new containers first and leaves the database running', async () => {
  const db = await onlyContainer('db');
  const traffic = startRequests();
  const rollback = await covey('node2', 'rollback', app.name, '--code-only', '--yes', '--verbose');
  expect(`${rollback.exitCode} ${rollback.stderr}`).toMatch(/^0 /);
  expect(rollback.stdout).toContain('start the new containers of web alongside the old ones');
  expect((await traffic.end()).failed).toEqual([]);
  await expectRelease('one');
  expect(await onlyContainer('db')).toBe(db);
});

it('a rollback with data holds requests and restores the data of the target release', async () => {
  const before = await count();
  // The rollback restores the volumes as they were when release "two" was replaced.
  const { exitCode, stderr, stdout } = await covey('node2', 'rollback', app.name, '--yes', '--verbose');
  expect(`${exitCode} ${stderr}`).toMatch(/^0 /);
  expect(stdout).toContain('hold new requests');
  await expectRelease('two');
  expect(await count()).toBeLessThanOrEqual(before);
});

it('a deploy that changes a service with data holds requests and replaces that service', async () => {
  const db = await onlyContainer('db');
  const before = await count();
  await publishRelease('three', CHANGED_DB);
  const traffic = startRequests();
  const { stdout } = await deploy('node3', app.http, ...PLACEMENT, '--verbose');
  expect((await traffic.end()).failed).toEqual([]);
  expect(stdout).toContain('hold new requests');
  expect(stdout).toContain('db may change too');
  await expectRelease('three');
  expect(await onlyContainer('db')).not.toBe(db);
  expect(await count()).toBeGreaterThan(before);
});

describe('if the coordinator of a start-first deploy dies, no request fails and', () => {
  async function killCoordinatorAt(node: 'node1' | 'node2', point: string): Promise<void> {
    const traffic = startRequests();
    const command = ['app', 'deploy', app.http, 'master', ...PLACEMENT, '--wait'];
    await crashCoordinator({ node, point, command, of: app });
    expect((await traffic.end()).failed).toEqual([]);
  }

  it('the previous release keeps running before the commit', async () => {
    const web = await onlyContainer('web');
    await publishRelease('four', CHANGED_DB);
    await killCoordinatorAt('node2', 'begin:commit@node2');
    await expectRelease('three');
    expect(await onlyContainer('web')).toBe(web);
  });

  it('the previous release is still retired after the commit, on the coordinator’s own node', async () => {
    const web = await onlyContainer('web');
    await killCoordinatorAt('node1', 'begin:retire@node1');
    await expectRelease('four');
    expect(await onlyContainer('web')).not.toBe(web);
  });
});

it('a container recreated manually with compose gets the name that the routes use', async () => {
  const before = await onlyContainer('web');
  const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
  const script = 'cd "$1"; docker compose --project-name "$2" up --detach --force-recreate --no-deps web';
  await must('node1', 'env', 'CONTAINER=$CONTAINER', 'sh', '-ec', script, 'sh', directory, app.project);
  await eventually(
    () => expectRelease('four').then(() => onlyContainer('web')),
    (now) => now !== before,
  );
});

it('destroying the app removes the releases and the images that were retained for rollbacks', async () => {
  await destroy(app.http);
  expect(await must('node1', 'docker', 'images', '--quiet', `covey-kept/${app.project}`)).toBe('');
  expect((await runOn('node1', ['consul', 'kv', 'get', `covey/releases/${app.name}`])).exitCode).not.toBe(0);
});

describe('an app without data', () => {
  const stateless = (extra = '') => `services:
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

  /** Deploys a release, checks that no request fails, and returns the output. */
  async function deployUnderTraffic(release: string, extra?: string): Promise<string> {
    await publish(REPO, { compose: stateless(extra), release });
    const traffic = startTraffic(HOST, '/release');
    onTestFinished(async () => void (await traffic.end()));
    const { stdout } = await deploy('node3', app.http, ...PLACEMENT, '--verbose', '--wait');
    expect((await traffic.end()).failed).toEqual([]);
    await onlyContainer('web');
    await expectRelease(release);
    return stdout;
  }

  beforeAll(async () => {
    await destroy(app.http);
    await dropSnapshots(app);
    app = await publish(REPO, { compose: stateless() });
    await deploy('node3', app.http, ...PLACEMENT);
    const ca = await rootCertificate('node1');
    await eventually(
      () => requestVia('node1', { host: HOST, path: '/release', ca }),
      ({ status }) => status === 200,
    );
  });

  it('uses start-first without a label', async () => {
    const output = await deployUnderTraffic('two');
    expect(output).toContain('start the new containers alongside the old ones');
    expect(output).not.toContain('hold new requests');
  });

  it('fails no request in a drill over HTTP and HTTPS', async () => {
    expectNoFailedRequests(await drill(app, 'node2', ['--redeploy-only']), HOST);
  });

  it('has its requests held instead if `covey.beside` is false', async () => {
    const output = await deployUnderTraffic('three', '    labels: { covey.beside: "false" }');
    expect(output).toContain('hold new requests');
  });
});
