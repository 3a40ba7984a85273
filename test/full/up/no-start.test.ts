import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, must, record } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'needs-setup';
const HOST = 'setup.up.lab';
const FIRST = ['up', '--domain', `${HOST}=web:8000`, '--master', 'node1', '--slave', 'node2', '--yes'];
const COMPOSE = `services:
  web:
    build: .
    restart: unless-stopped
    depends_on: [db]
    command: sh -c 'test -s /data/key && test -s /state/config && exec perl /srv/server.pl'
    volumes: ["data:/data"]
  db: {image: "debian:trixie-slim", init: true, command: sleep infinity}
volumes:
  data:
`;
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const running = () => must('node1', 'docker', 'ps', '--quiet', '--filter', 'name=needssetup');

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = {
    'compose.yaml': COMPOSE,
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    config: 'copied-config\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it('a first deploy that fails to start mentions --no-start', async () => {
  const { exitCode, all } = await laptop.attempt(APP, FIRST);
  expect(exitCode).not.toBe(0);
  expect(all).toContain('add `--no-start`');
});

it('run and cp work before the first start, and their data is replicated', async () => {
  const output = await covey(...FIRST, '--no-start');
  expect(output).toContain('web:/state is stored in a volume that is replicated to node2.');
  expect(await running()).toBe('');
  await covey('run', APP, 'web', '--', 'sh', '-c', 'echo generated-key >/data/key');
  await covey('cp', 'config', `${APP}:web:/state/config`);
  const script =
    'cat /var/lib/buttervolume/snapshots/needssetup_*/key /var/lib/buttervolume/snapshots/needssetup_*/config; true';
  await eventually(
    () => must('node2', 'sh', '-c', script),
    (text) => text.includes('generated-key') && text.includes('copied-config'),
  );
});

it('a failed command names the stopped services that it may need', async () => {
  const { all } = await laptop.attempt(APP, ['run', APP, 'web', '--', 'false']);
  expect(all).toContain(`\`covey start ${APP} db\``);
  await covey('start', APP, 'db');
});

it('a plain covey up starts the app and serves its site', async () => {
  await covey('up');
  expect((await record(APP))?.stopped).toBeNull();
  expect(await fetchPage('node3', HOST, '/release')).toContain('one');
});

it('--no-start stops a running app only after a confirmation, and covey start runs the new release', async () => {
  await laptop.write(APP, { release: 'two\n' });
  expect((await laptop.attempt(APP, ['up', '--no-start'])).all).toContain(`This deploy stops ${APP}.`);
  expect(await running()).not.toBe('');
  await covey('up', '--no-start', '--yes');
  expect(await running()).toBe('');
  await covey('start', APP);
  expect(await fetchPage('node3', HOST, '/release')).toContain('two');
});
