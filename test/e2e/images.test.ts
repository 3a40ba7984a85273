import { afterAll, beforeAll, expect, it } from 'vitest';
import { docker } from '../../lab/docker.ts';
import * as lab from '../../lab/lab.ts';
import { names } from '../../lab/settings.ts';
import { cutOffGit, joinGit } from './faulty.ts';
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
  on,
  type PublishedApp,
  publish,
  record,
  through,
} from './support.ts';

/** Two apps that call their images the same. */
const HOSTS = { one: 'images-one.lab', two: 'images-two.lab' };
const SHARED = 'house/web:1';
const compose = (host: string) =>
  composeFile(host).replace('    build: .\n', `    build: .\n    image: ${SHARED}\n    pull_policy: build\n`);

let one: PublishedApp;
let two: PublishedApp;

const says = async (node: NodeName, host: string) =>
  (await through(node, { host, path: '/release' })).body.trim();
/** What visitors of both apps see, through every node. */
async function expectOwn(ones: string, twos: string): Promise<void> {
  for (const node of NODES)
    expect([node, await says(node, HOSTS.one), await says(node, HOSTS.two)]).toEqual([node, ones, twos]);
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

const isAs = (node: NodeName, state: string, observer: NodeName) =>
  eventually(
    () => must(observer, 'covey', 'nodes'),
    (text) => new RegExp(`^${node} .*${state}`, 'm').test(text),
    120_000,
  );

beforeAll(async () => {
  await joinGit();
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
  await joinGit();
  for (const app of [one, two]) await destroy(app.http);
});

it('apps that call their images the same each run their own, however they are started', async () => {
  await expectOwn('one', 'two');
  const { exitCode, stderr } = await covey('node3', 'snapshot', one.name, '--stop');
  expect([exitCode, stderr]).toEqual([0, '']);
  await expectOwn('one', 'two');
  const before = await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}');
  await must('node1', 'sh', '-c', 'cd /deploy/images-one_master.* && docker compose up --detach');
  expect(await must('node1', 'docker', 'ps', '--no-trunc', '--format', '{{.ID}}')).toBe(before);
  await lab.kill('node1');
  await lab.start('node1');
  await eventually(
    async () => [await says('node3', HOSTS.one), await says('node3', HOSTS.two)],
    (found) => found.join() === 'one,two',
    180_000,
  );
});

it('once deployed, moves, boots, rolls back and takes over with git and every registry out of reach', async () => {
  one = await publish('images-one', { compose: compose(HOSTS.one), release: 'newer' });
  await deploy('node1', one.http, '--master', 'node1', '--slave', 'node2');
  const image = await imageIds('node1', one);
  await cutOffGit(one, ...NODES);

  const moved = await covey('node3', 'move', one.name, '--to', 'node3', '--same-commit');
  expect([moved.exitCode, moved.stderr]).toEqual([0, '']);
  expect(moved.stdout).toContain('copy the images from node1');
  await expectOwn('newer', 'two');
  expect(await imageIds('node3', one)).toBe(image);

  // A machine that boots has forgotten the rule that cuts it off.
  await docker(['stop', names.git]);
  try {
    await lab.kill('node3');
    await lab.start('node3');
    await eventually(
      () => says('node1', HOSTS.one),
      (said) => said === 'newer',
      180_000,
    );
    expect(await imageIds('node3', one)).toBe(image);
  } finally {
    await docker(['start', names.git]);
  }
  await cutOffGit(one, 'node3');
  await isAs('node3', 'alive', 'node1');

  const back = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
  expect([back.exitCode, back.stderr]).toEqual([0, '']);
  await expectOwn('one', 'two');
  const forth = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
  expect([forth.exitCode, forth.stderr]).toEqual([0, '']);

  await lab.kill('node3');
  try {
    await isAs('node3', 'failed', 'node1');
    const taken = await covey(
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
    expect([taken.exitCode, taken.stderr]).toEqual([0, '']);
    expect(await says('node1', HOSTS.one)).toBe('newer');
    expect(await imageIds('node2', one)).toBe(image);
  } finally {
    await lab.start('node3');
  }
});

it('a slave that was off when a release came takes it when it is back, and takes over with it', async () => {
  await joinGit();
  await isAs('node3', 'alive', 'node1');
  for (const release of ['last but one', 'last']) {
    one = await publish('images-one', { compose: compose(HOSTS.one), release });
    await deploy('node1', one.http, '--master', 'node1', '--slave', 'node2');
  }
  await lab.kill('node2');
  try {
    await isAs('node2', 'failed', 'node1');
    // A deploy wants its slave alive; a rollback, which makes a release too, goes on without it.
    const back = await covey('node1', 'rollback', one.name, '--code-only', '--yes');
    expect([back.exitCode, await says('node1', HOSTS.one)]).toEqual([0, 'last but one']);
  } finally {
    await lab.start('node2');
  }
  const image = await imageIds('node1', one);
  const folder = `/deploy/${one.name}-${(await record(one.name))?.deploy_id}`;
  const script =
    'cd "$1" && test -e covey.compose.yml && docker compose config --images | xargs docker image inspect -f {{.Id}}';
  await eventually(
    () => on('node2', ['sh', '-c', script, 'sh', folder]),
    ({ exitCode, stdout }) => exitCode === 0 && stdout.trim() === image,
    180_000,
  );

  await cutOffGit(one, 'node2', 'node3');
  await lab.kill('node1');
  try {
    await isAs('node1', 'failed', 'node3');
    const to = ['--master', 'node2', '--from-replica', '--yes', '--wait'];
    const taken = await covey('node3', 'deploy', one.http, 'master', ...to);
    expect([taken.exitCode, taken.stderr]).toEqual([0, '']);
    expect(await says('node3', HOSTS.one)).toBe('last but one');
    expect(await imageIds('node2', one)).toBe(image);
  } finally {
    await lab.start('node1');
  }
});
