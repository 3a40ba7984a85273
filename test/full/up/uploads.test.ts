import { rename } from 'node:fs/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { must, NODES } from '../../e2e/support.ts';
import { createLaptop, findLeaks, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

const APPS = ['owners', 'same-name', 'nas', 'nas-staging'];
const ON_NODES = ['--master', 'node1', '--slave', 'node2', '--yes'];
const DOCKERFILE = 'FROM debian:trixie-slim\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "infinity"]\n';
let laptop: Laptop;

const inContainer = async (app: string, script: string) =>
  (await must('node3', 'covey', 'exec', app, '--', 'sh', '-c', script)).trim();

beforeAll(async () => {
  laptop = await createLaptop();
});
afterAll(async () => {
  await Promise.all(APPS.map(removeApp));
  const leftovers = 'rm -rf /root/shop /root/blog /srv/covey-nas /deploy/.written/owners-*';
  await Promise.all(NODES.map((node) => must(node, 'sh', '-c', leftovers)));
  await laptop.remove();
});

it('a container of user 1000 writes to its mounts, and gets .env and copied edits', async () => {
  await laptop.write('owners', {
    'compose.yaml': `services:
  web:
    build: .
    user: "1000:1000"
    volumes: [".:/app", "./config:/config", "./state.json:/state.json"]
`,
    Dockerfile: `${DOCKERFILE}COPY .env /built.env\n`,
    '.env': 'TITLE=made-up-title\n',
    'tmp/.keep': '',
    'config/app.conf': 'first\n',
    'state.json': '{}',
  });
  await execa('chown', ['--recursive', '1000:1000', laptop.pathOf('owners')]);
  expect(await laptop.covey('owners', 'up', ...ON_NODES)).toContain('copies these env files');
  const write = 'touch /app/new /app/tmp/pid /config/state /state.json && rm /app/new /app/tmp/pid';
  expect(await inContainer('owners', `${write} && cat /built.env /app/.env`)).toBe(
    'TITLE=made-up-title\nTITLE=made-up-title',
  );
  expect(await findLeaks('made-up-title')).toEqual([]);

  await rename(laptop.pathOf('owners'), laptop.pathOf('moved'));
  await laptop.write('moved', { 'config/app.conf': 'second\n' });
  const output = await laptop.covey('moved', 'up', '--name', 'owners', '--yes');
  expect(output).not.toContain('replaces its code');
  const commands = [...output.matchAll(/`covey (cp [^`]+)`/g)].map(([, words = '']) => words.split(' '));
  expect(commands).toHaveLength(1);
  await laptop.covey('moved', ...(commands[0] ?? []));
  expect(await laptop.covey('moved', 'up', '--name', 'owners', '--yes')).not.toContain('Local changes');

  await laptop.covey('moved', 'move', 'owners', '--to', 'node2', '--yes');
  expect(await inContainer('owners', `${write} && cat /config/app.conf`)).toBe('second');
});

it('the CLI on a node does not replace an app with another directory of the same name', async () => {
  const create = 'mkdir -p "$1" && cd "$1" && printf %s "$2" > Dockerfile && echo "$3" > compose.yaml';
  const up = (site: string, tag: string) => {
    const compose = `services: {web: {build: ., environment: {TAG: ${tag}}}}`;
    const script = `${create} && covey up ${ON_NODES.join(' ')} 2>&1; echo "status $?"`;
    return must('node1', 'sh', '-c', script, 'sh', `/root/${site}/same-name`, DOCKERFILE, compose);
  };
  expect(await up('shop', 'shop')).toContain('status 0');
  expect(await up('blog', 'blog')).toMatch(/\/root\/shop\/same-name on node1.*status 73/s);
  expect(await up('shop', 'next')).toContain('status 0');
  expect(await inContainer('same-name', 'echo $TAG')).toBe('next');
});

it("a second instance on another node writes to an app's storage only with `--share`", async () => {
  for (const node of ['node1', 'node2']) await must(node, 'mkdir', '-p', '/srv/covey-nas');
  await laptop.write('nas', {
    'compose.yaml': `x-covey: {host-paths: [media]}
services: {web: {build: ., volumes: ["media:/media"]}}
volumes: {media: {driver_opts: {type: none, o: bind, device: /srv/covey-nas}}}
`,
    Dockerfile: DOCKERFILE,
  });
  await laptop.covey('nas', 'up', ...ON_NODES);
  const staging = ['up', '--name', 'nas-staging', '--master', 'node2', '--no-slave', '--yes'];
  const refused = await laptop.attempt('nas', staging);
  expect(refused).toMatchObject({ exitCode: 73, all: expect.stringContaining('--share media') });
  expect(await laptop.covey('nas', ...staging, '--data', 'media', '--plan')).not.toContain('also writes');
  expect(await laptop.covey('nas', ...staging, '--share', 'media')).toContain('nas also writes');
  await laptop.covey('nas', ...staging);
});
