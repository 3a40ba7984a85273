import { afterAll, beforeAll, expect, it } from 'vitest';
import { docker } from '../../lab/docker.ts';
import * as lab from '../../lab/lab.ts';
import { names } from '../../lab/settings.ts';
import { cutOffGit, reconnectGit } from './fault-injection.ts';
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
} from './support.ts';

/** The host names of two apps that use the same image name. */
const HOSTS = { one: 'images-one.lab', two: 'images-two.lab' };
const SHARED = 'house/web:1';
const compose = (host: string) =>
  composeFile(host).replace('    build: .\n', `    build: .\n    image: ${SHARED}\n    pull_policy: build\n`);

let one: PublishedApp;
let two: PublishedApp;

const servedRelease = async (node: NodeName, host: string) =>
  (await requestVia(node, { host, path: '/release' })).body.trim();
/** Checks the release that each app serves through every node. */
async function expectReleases(releaseOfOne: string, releaseOfTwo: string): Promise<void> {
  for (const node of NODES)
    expect([node, await servedRelease(node, HOSTS.one), await servedRelease(node, HOSTS.two)]).toEqual([
      node,
      releaseOfOne,
      releaseOfTwo,
    ]);
}
const imageIds = async (node: NodeName, { project }: PublishedApp) =>
  (
    await must(
      node,
      'sh',
      '-c',
      'docker ps -q --filter label=com.docker.compose.project=$1 | xargs -r docker inspect -f {{.Image}}',
      'sh',
      project,
    )
  ).trim();

const waitForNodeState = (node: NodeName, state: string, observer: NodeName) =>
  eventually(
    () => must(observer, 'covey', 'nodes'),
    (text) => new RegExp(`^${node} .*${state}`, 'm').test(text),
    120_000,
  );

beforeAll(async () => {
  await reconnectGit();
  one = await publish('images-one', { compose: compose(HOSTS.one), release: 'one' });
  two = await publish('images-two', { compose: compose(HOSTS.two), release: 'two' });
  for (const app of [one, two]) {
    await destroy(app.http);
    await dropSnapshots(app);
  }
  await deploy('node1', one.http, '--master', 'node1', '--slave', 'node2');
  await deploy('node1', two.http, '--master', 'node1', '--slave', 'node2');
});
afterAll(async () => {
  await reconnectGit();
  for (const app of [one, two]) await destroy(app.http);
});

it('apps with the same image name each run their own image after a restart, `compose up` or a reboot', async () => {
  await expectReleases('one', 'two');
  const { exitCode, stderr } = await covey('node3', 'snapshot', one.name, '--stop');
  expect([exitCode, stderr]).toEqual([0, '']);
  await expectReleases('one', 'two');
  const before = await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}');
  await must('node1', 'sh', '-c', 'cd /deploy/images-one_master.* && docker compose up --detach');
  expect(await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}')).toBe(before);
  await lab.kill('node1');
  await lab.start('node1');
  await eventually(
    async () => [await servedRelease('node3', HOSTS.one), await servedRelease('node3', HOSTS.two)],
    (found) => found.join() === 'one,two',
    180_000,
  );
});

it('a deployed app moves, boots, rolls back and fails over without git or any registry', async () => {
  one = await publish('images-one', { compose: compose(HOSTS.one), release: 'newer' });
  await deploy('node1', one.http, '--master', 'node1', '--slave', 'node2');
  const image = await imageIds('node1', one);
  await cutOffGit(one, ...NODES);

  const moved = await covey('node3', 'move', one.name, '--to', 'node3', '--same-commit', '--verbose');
  expect([moved.exitCode, moved.stderr]).toEqual([0, '']);
  expect(moved.stdout).toContain('copy the images from node1');
  await expectReleases('newer', 'two');
  expect(await imageIds('node3', one)).toBe(image);

  // Stop the git server, because a reboot clears the rule that blocks it.
  await docker(['stop', names.git]);
  try {
    await lab.kill('node3');
    await lab.start('node3');
    await eventually(
      () => servedRelease('node1', HOSTS.one),
      (release) => release === 'newer',
      180_000,
    );
    expect(await imageIds('node3', one)).toBe(image);
  } finally {
    await docker(['start', names.git]);
  }
  await cutOffGit(one, 'node3');
  await waitForNodeState('node3', 'alive', 'node1');

  const rollback = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
  expect([rollback.exitCode, rollback.stderr]).toEqual([0, '']);
  await expectReleases('one', 'two');
  const secondRollback = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
  expect([secondRollback.exitCode, secondRollback.stderr]).toEqual([0, '']);

  await lab.kill('node3');
  try {
    await waitForNodeState('node3', 'failed', 'node1');
    const failover = await covey(
      'node1',
      'deploy',
      one.http,
      'master',
      '--master',
      'node2',
      '--from-replica',
      '--yes',
      '--wait',
    );
    expect([failover.exitCode, failover.stderr]).toEqual([0, '']);
    expect(await servedRelease('node1', HOSTS.one)).toBe('newer');
    expect(await imageIds('node2', one)).toBe(image);
  } finally {
    await lab.start('node3');
  }
});

it('a slave that missed a release fetches it when it returns, and can fail over with it', async () => {
  await reconnectGit();
  await waitForNodeState('node3', 'alive', 'node1');
  for (const release of ['last but one', 'last']) {
    one = await publish('images-one', { compose: compose(HOSTS.one), release });
    await deploy('node1', one.http, '--master', 'node1', '--slave', 'node2');
  }
  await lab.kill('node2');
  try {
    await waitForNodeState('node2', 'failed', 'node1');
    // A deploy requires a live slave. A rollback also creates a release, but works without one.
    const rollback = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
    expect([rollback.exitCode, await servedRelease('node1', HOSTS.one)]).toEqual([0, 'last but one']);
  } finally {
    await lab.start('node2');
  }
  const image = await imageIds('node1', one);
  const directory = `/deploy/${one.name}-${(await record(one.name))?.deploy_id}`;
  const script =
    'cd "$1" && test -e covey.compose.yml && docker compose config --images | xargs docker image inspect -f {{.Id}}';
  await eventually(
    () => runOn('node2', ['sh', '-c', script, 'sh', directory]),
    ({ exitCode, stdout }) => exitCode === 0 && stdout.trim() === image,
    180_000,
  );

  await cutOffGit(one, 'node2', 'node3');
  await lab.kill('node1');
  try {
    await waitForNodeState('node1', 'failed', 'node3');
    const to = ['--master', 'node2', '--from-replica', '--yes', '--wait'];
    const failover = await covey('node3', 'deploy', one.http, 'master', ...to);
    expect([failover.exitCode, failover.stderr]).toEqual([0, '']);
    expect(await servedRelease('node3', HOSTS.one)).toBe('last but one');
    expect(await imageIds('node2', one)).toBe(image);
  } finally {
    await lab.start('node1');
  }
});
