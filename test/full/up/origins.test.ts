import { rm } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';

const APPS = ['edited-files', 'twin'];
const ON_NODES = ['--master', 'node1', '--slave', 'node2', '--yes'];
const DOCKERFILE = 'FROM debian:trixie-slim\nSTOPSIGNAL SIGKILL\nCMD ["sleep", "infinity"]\n';
let laptop: Laptop;

beforeAll(async () => {
  laptop = await createLaptop();
});
afterAll(async () => {
  await Promise.all(APPS.map(removeApp));
  await laptop.remove();
});

it('the suggested commands copy local edits of data files into the app', async () => {
  const app = 'edited-files';
  const filesWith = (text: string) => ({ 'app.sqlite': text, 'settings.json': text, 'src/notes.json': text });
  await laptop.write(app, {
    'compose.yaml': `x-covey: {data: [./settings.json, ./src/notes.json]}
services:
  web:
    build: .
    volumes: ["./app.sqlite:/app.sqlite", "./settings.json:/etc/app.json", "./src:/src"]
`,
    Dockerfile: DOCKERFILE,
    'src/main.py': 'print()\n',
    ...filesWith('first\n'),
  });
  await laptop.covey(app, 'up', ...ON_NODES);
  await laptop.write(app, filesWith('second\n'));
  const output = await laptop.covey(app, 'up', '--yes');
  const commands = [...output.matchAll(/^ +`(covey [^`]+)`/gm)].flatMap(([, line = '']) =>
    line.split(' && '),
  );
  for (const command of commands) await laptop.covey(app, ...command.split(' ').slice(1));
  const files = ['/app.sqlite', '/etc/app.json', '/src/notes.json'];
  expect(await must('node3', 'covey', 'exec', app, '--', 'cat', ...files), output).toMatch(
    /^(second\s*){3}$/,
  );
  expect(await laptop.covey(app, 'up', '--yes')).not.toContain('Local changes');
});

it('the cluster notices another database password after the first directory is gone', async () => {
  const filesWith = (password: string) => ({
    'compose.yaml': 'services: {web: {build: ., env_file: .env}}\n',
    Dockerfile: DOCKERFILE,
    '.env': `DB_PASSWORD=${password}\n`,
  });
  await laptop.write('shop/twin', filesWith('made-up-shop'));
  await laptop.covey('shop/twin', 'up', ...ON_NODES);
  await rm(laptop.pathOf('shop'), { recursive: true });
  await laptop.write('blog/twin', filesWith('made-up-blog'));
  const refused = await laptop.attempt('blog/twin', ['up', '--yes']);
  expect(refused).toMatchObject({
    exitCode: 73,
    all: expect.stringContaining('other values for DB_PASSWORD'),
  });
  await laptop.write('copy/twin', filesWith('made-up-shop'));
  await laptop.covey('copy/twin', 'up', '--yes');
});
