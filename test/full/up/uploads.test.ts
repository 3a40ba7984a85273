// The files and mounts of an uploaded directory. Each test has its own app.

import { rename } from 'node:fs/promises';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { must, NODES } from '../../e2e/support.ts';
import { createLaptop, findLeaks, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { ON_NODES } from './use-project.ts';

const APPS = ['owners', 'edited-files', 'nas', 'nas-staging'];
const DOCKERFILE = 'FROM debian:trixie-slim\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "infinity"]\n';
let laptop: Laptop;

const inContainer = async (app: string, script: string) =>
  (await must('node3', 'covey', 'exec', app, '--', 'sh', '-c', script)).trim();

beforeAll(async () => {
  laptop = await createLaptop();
  await Promise.all(APPS.map(removeApp));
});
afterAll(async () => {
  await Promise.all(APPS.map(removeApp));
  const leftovers = 'rm -rf /srv/covey-nas /deploy/.written/owners-*';
  await Promise.all(NODES.map((node) => must(node, 'sh', '-c', leftovers)));
  await laptop.remove();
});

it.concurrent('a container of user 1000 writes to its mounts, and gets .env and copied edits', async () => {
  await laptop.write('owners', {
    'compose.yaml': `services:
  web:
    build: .
    user: "1000:1000"
    volumes: [".:/app", "./config:/config", "./state.json:/state.json", "/srv/covey-owners:/outside"]
`,
    Dockerfile: `${DOCKERFILE}COPY .env /built.env\n`,
    '.env': 'TITLE=made-up-title\n',
    'tmp/.keep': '',
    'config/app.conf': 'first\n',
    'state.json': '{}',
  });
  await execa('chown', ['--recursive', '1000:1000', laptop.pathOf('owners')]);
  expect(await laptop.covey('owners', 'up', '--data', '/srv/covey-owners', ...ON_NODES)).toContain(
    'copies these env files',
  );
  const write = 'touch /app/new /app/tmp/pid /config/state /state.json && rm /app/new /app/tmp/pid';
  expect(await inContainer('owners', `${write} && cat /built.env /app/.env`)).toBe(
    'TITLE=made-up-title\nTITLE=made-up-title',
  );
  expect(await inContainer('owners', 'stat -c %u:%g /outside')).toBe('1000:1000');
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

it.concurrent('the suggested commands copy local edits of data files and of a bound volume', async () => {
  const app = 'edited-files';
  const filesWith = (text: string) => ({
    'app.sqlite': text,
    'settings.json': text,
    'src/notes.json': text,
    'bound/app.ini': text,
  });
  await laptop.write(app, {
    'compose.yaml': `x-covey: {data: [./settings.json, ./src/notes.json]}
services:
  web:
    build: .
    volumes: ["./app.sqlite:/app.sqlite", "./settings.json:/etc/app.json", "./src:/src", "bound:/bound"]
volumes:
  bound: {driver_opts: {type: none, o: bind, device: ./bound}}
`,
    Dockerfile: DOCKERFILE,
    'src/main.py': 'print()\n',
    ...filesWith('first\n'),
  });
  await laptop.covey(app, 'up', '--master', 'node3', '--no-replica', '--yes');
  await laptop.write(app, filesWith('second\n'));
  const output = await laptop.covey(app, 'up', '--yes');
  for (const [, command] of output.matchAll(/^ +`(covey [^`]+)`/gm))
    await laptop.paste(`cd ${app} && ${command}`);
  const contents = await inContainer(app, 'cat /app.sqlite /etc/app.json /src/notes.json /bound/app.ini');
  expect(contents, output).toMatch(/^(second\s*){4}$/);
  expect(await laptop.covey(app, 'up', '--yes')).not.toContain('Local changes');
});

it.concurrent("a second instance on another node writes to an app's storage only with `--share`", async () => {
  for (const node of ['node1', 'node2']) await must(node, 'mkdir', '-p', '/srv/covey-nas');
  await laptop.write('nas', {
    'compose.yaml': `x-covey: {host-paths: [media]}
services: {web: {build: ., volumes: ["media:/media"]}}
volumes: {media: {driver_opts: {type: none, o: bind, device: /srv/covey-nas}}}
`,
    Dockerfile: DOCKERFILE,
  });
  await laptop.covey('nas', 'up', ...ON_NODES);
  const staging = ['up', '--name', 'nas-staging', '--master', 'node2', '--no-replica', '--yes'];
  const refused = await laptop.attempt('nas', staging);
  expect(refused).toMatchObject({ exitCode: 73, all: expect.stringContaining('--share media') });
  expect(await laptop.covey('nas', ...staging, '--data', 'media', '--plan')).not.toContain('also writes');
  expect(await laptop.covey('nas', ...staging, '--share', 'media')).toContain('nas also writes');
  await laptop.covey('nas', ...staging);
});
