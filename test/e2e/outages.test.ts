// Deployed apps need neither git, a registry nor a Consul majority to keep running or to come back. The
// tests run in order, on two apps that use the same image name.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { docker } from '../../lab/docker.ts';
import * as lab from '../../lab/lab.ts';
import { names } from '../../lab/settings.ts';
import { waitForAllNodes } from './drill-app.ts';
import { cutOffGit, reconnectGit } from './fault-injection.ts';
import { waitUntilIdle } from './moves.ts';
import { postNote } from './placement.ts';
import {
  composeFile,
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
  record,
  requestVia,
  runOn,
  shortName,
} from './support.ts';

const HOSTS = { one: 'outages-one.lab', two: 'outages-two.lab' };
const PLACEMENT = ['--master', 'node1', '--replica', 'node2'];
const compose = (host: string) =>
  composeFile(host).replace(
    '    build: .\n',
    '    build: .\n    image: house/web:1\n    pull_policy: build\n',
  );

let one: PublishedApp;
let two: PublishedApp;

const servedRelease = async (node: NodeName, host: string) =>
  (await requestVia(node, { host, path: '/release' })).body.trim();
const notes = async () => (await requestVia('node1', { host: HOSTS.one, path: '/notes' })).body;

/** Checks the release that each app serves through every node. */
async function expectReleases(releaseOfOne: string, releaseOfTwo: string): Promise<void> {
  for (const node of NODES) {
    const served = [await servedRelease(node, HOSTS.one), await servedRelease(node, HOSTS.two)];
    expect([node, ...served]).toEqual([node, releaseOfOne, releaseOfTwo]);
  }
}

/** Returns the ID of the image that the first app runs on a node. */
const imageOn = (node: NodeName) =>
  must(node, 'docker', 'inspect', '--format', '{{.Image}}', `${one.project}-web-1`);

/** Runs a command on node1 until its output matches, and returns the output. */
async function untilPrinted(command: readonly string[], pattern: RegExp): Promise<string> {
  const { stdout } = await eventually(
    () => covey('node1', ...command),
    ({ stdout }) => pattern.test(stdout),
    120_000,
    1_000,
  );
  return stdout;
}

async function switchOff(node: NodeName): Promise<void> {
  await lab.kill(node);
  await untilPrinted(['node', 'list'], new RegExp(`^${node} .*failed`, 'm'));
}

/** Ends every outage, and waits until the cluster has recovered. */
async function restoreLab(): Promise<void> {
  await docker(['start', names.git]);
  for (const node of NODES) {
    await lab.start(node);
    await must(node, 'docker', 'start', 'covey-consul', 'covey-peer');
  }
  await waitUntilIdle([one, two]);
  await waitForAllNodes();
  await reconnectGit();
}

async function removeApps(): Promise<void> {
  for (const app of [one, two]) {
    await destroy(app.http);
    await dropSnapshots(app);
  }
}

beforeAll(async () => {
  one = await publish('outages-one', { compose: compose(HOSTS.one), release: 'older' });
  two = await publish('outages-two', { compose: compose(HOSTS.two), release: 'two' });
  await removeApps();
  await deploy('node1', one.http, ...PLACEMENT);
  one = await publish('outages-one', { compose: compose(HOSTS.one), release: 'newer' });
  await deploy('node1', one.http, ...PLACEMENT, '--wait');
  await deploy('node1', two.http, '--master', 'node1');
  await postNote('node2', HOSTS.one, 'kept');
  await must('node1', 'sync');
});
afterAll(removeApps);

it('each app runs its own image after a restart, and `docker compose up` replaces nothing', async () => {
  await must('node3', 'covey', 'snapshot', 'create', one.name, '--stop', '--wait');
  await expectReleases('newer', 'two');
  const before = await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}');
  const directory = `/deploy/${one.name}-${(await record(one.name))?.deploy_id}`;
  await must('node1', 'sh', '-c', 'cd "$1" && docker compose up --detach', 'sh', directory);
  expect(await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}')).toBe(before);
});

describe('without a Consul majority', () => {
  beforeAll(async () => {
    // With a Raft snapshot, which every older cluster has, an agent that boots without a leader knows
    // its tokens. It then lists itself as the only member.
    await must('node1', 'sh', '-ec', 'consul snapshot save -stale /tmp/outages.snap; rm /tmp/outages.snap');
    for (const node of ['node2', 'node3']) await must(node, 'docker', 'kill', 'covey-consul');
  });
  afterAll(restoreLab);

  it('the apps keep serving, and a deploy is rejected', async () => {
    await untilPrinted(['status'], /Consul has no (majority|leader)/);
    await expectReleases('newer', 'two');
    const refused = await covey('node3', 'app', 'deploy', one.http, 'master', '--master', 'node2');
    expect(refused.exitCode).not.toBe(0);
  });

  it('a master boots and serves its apps with their own images and data, even without git', async () => {
    const image = await imageOn('node1');
    // Stop the git server, because a reboot would clear a rule that blocks it.
    await docker(['stop', names.git]);
    await lab.kill('node1');
    await lab.start('node1');
    await eventually(
      () => expectReleases('newer', 'two'),
      () => true,
      240_000,
    );
    expect([await notes(), await imageOn('node1')]).toEqual(['text=kept\n', image]);
  });

  it('the node that has booted lists the apps, and the lost servers to start', async () => {
    for (const node of ['node2', 'node3']) await must(node, 'docker', 'kill', 'covey-peer');
    expect(await must('node1', 'consul', 'members')).not.toContain('node2');
    const problem = /Consul has no majority: 1 of 3 servers up, 2 needed\..*\n +Start node2, node3\./;
    const status = await untilPrinted(['status'], problem);
    expect(status).toContain(shortName(one));
    expect(status).not.toContain('no longer a member');
  });
});

describe('without git', () => {
  beforeAll(() => cutOffGit(one, ...NODES));
  afterAll(restoreLab);

  it('an app moves to a third node with its image', async () => {
    const image = await imageOn('node1');
    const move = ['move', one.name, '--to', 'node3', '--same-commit', '--wait', '--verbose'];
    expect(await must('node3', 'covey', ...move)).toContain('copy the images from node1');
    await expectReleases('newer', 'two');
    expect(await imageOn('node3')).toBe(image);
    // The failover below needs the note on the replica, which loses power first.
    const replicas = `cat /var/lib/buttervolume/snapshots/${one.project}_data@*/notes`;
    await eventually(
      () => runOn('node2', ['sh', '-c', replicas]),
      ({ stdout }) => stdout.includes('text=kept'),
    );
    await must('node2', 'sync');
  });

  it('an app rolls back to a commit that only its replica has', async () => {
    await must('node1', 'covey', 'rollback', one.name, '--code-only', '--yes', '--wait');
    await expectReleases('older', 'two');
  });

  it('a dead node cannot become the master, and an app rolls back without its dead replica', async () => {
    await switchOff('node2');
    const refused = await covey(
      'node1',
      'move',
      one.name,
      '--to',
      'node2',
      '--replica',
      'node1',
      '--same-commit',
    );
    expect(refused.stderr).toContain('Cannot use node2 as the master: Consul reports the node as "failed"');
    expect(refused.exitCode).not.toBe(0);
    await must('node1', 'covey', 'rollback', one.name, '--code-only', '--yes', '--wait');
    expect(await servedRelease('node1', HOSTS.one)).toBe('newer');
  });

  it('the replica fetches the release that it missed when it returns', async () => {
    await lab.start('node2');
    await cutOffGit(one, 'node2');
    const image = await imageOn('node3');
    const directory = `/deploy/${one.name}-${(await record(one.name))?.deploy_id}`;
    const script =
      'cd "$1" && test -e covey.compose.yml && docker compose config --images | xargs docker image inspect -f {{.Id}}';
    await eventually(
      () => runOn('node2', ['sh', '-c', script, 'sh', directory]),
      ({ exitCode, stdout }) => exitCode === 0 && stdout === image,
      180_000,
    );
    await waitUntilIdle([one]);
  });

  it('the app of a dead master is down, and the command in its status starts that release on the replica', async () => {
    const [image, name] = [await imageOn('node3'), shortName(one)];
    await switchOff('node3');
    const status = await untilPrinted(['status'], new RegExp(`${name} is down: its master node3`));
    expect(status).toContain(`covey failover now ${name}`);
    expect(await must('node1', 'covey', 'app', 'list')).toMatch(/^outages-one\S* .* down /m);
    await must('node1', 'covey', 'failover', 'now', name, '--yes', '--wait');
    expect(await servedRelease('node1', HOSTS.one)).toBe('newer');
    expect([await notes(), await imageOn('node2')]).toEqual(['text=kept\n', image]);
  });
});
