// An app that needs setup commands before its first start. The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey as coveyOn, eventually, must, record } from '../../e2e/support.ts';
import { fetchPage, suggestionIn } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'needs-setup';
const HOST = 'setup.up.lab';
const COMPOSE = `services:
  web:
    build: .
    restart: unless-stopped
    depends_on: [db]
    command: sh -c 'test -s /data/key && test -s /state/config && exec perl /srv/server.pl'
    environment: [GREETING]
    volumes: ["./data:/data"]
  db: {image: "debian:trixie-slim", init: true, command: sleep infinity, secrets: [key]}
  setup:
    build: tool
    profiles: [tools]
    environment: [GREETING]
    volumes: ["./data:/data"]
  keeper:
    image: debian:trixie-slim
    scale: 0
    volumes: ["own:/own"]
volumes:
  own:
    labels: {covey.replicate: 5s} # The shortest interval applies to all volumes.
secrets:
  key: {external: true}
`;

afterAll(async () => {
  await coveyOn('node1', 'secret', 'remove', `covey://apps/${APP}`, 'key', '--branch', 'covey-up');
});
const { covey, attempt, paste, write } = useProject(APP);

const running = () => must('node1', 'docker', 'ps', '--quiet', '--filter', 'name=needssetup');
const shellIn = (service: string, script: string) => covey('run', APP, service, '--', 'sh', '-c', script);

beforeAll(async () => {
  const files = {
    'compose.yaml': COMPOSE,
    // No two builds without a cache give the same image.
    Dockerfile: `${NOTES_DOCKERFILE}RUN cat /proc/sys/kernel/random/uuid > /built\n`,
    'tool/Dockerfile': 'FROM debian:trixie-slim\nRUN echo tool > /built\n',
    '.env': 'GREETING=made-up-one\n',
    'data/notes': 'seed\n',
    release: 'one\n',
    config: 'copied-config\n',
  };
  await write(files, NOTES_TEMPLATE);
});

it('the first `up` suggests a command that sets its missing secret', async () => {
  const { all } = await attempt('up', '--no-start', ...ON_NODES);
  expect(await paste(`printf made-up-key | ${suggestionIn(all, 'secret set')}`)).toContain(
    'Saved secret key',
  );
});

it('--no-start creates the app and its volumes, and starts nothing', async () => {
  const output = await covey('up', '--domain', `${HOST}=web:8000`, '--no-start', ...ON_NODES);
  expect(output).toContain('web:/state is stored in a volume that is replicated to node2.');
  expect(await running()).toBe('');
});

it("a service of an inactive profile runs with its own image, and with the app's data and variables", async () => {
  expect(await shellIn('setup', 'echo "$GREETING" >> /data/notes; cat /built')).toMatch(/^tool$/m);
  expect(await shellIn('web', 'cat /data/notes')).toContain('seed\nmade-up-one');
});

it('the data that run and cp write before the first start is replicated', async () => {
  await shellIn('web', 'echo generated-key >/data/key');
  await covey('cp', 'config', `${APP}:web:/state/config`);
  const script = 'cd /var/lib/buttervolume/snapshots; cat needssetup_*/key needssetup_*/config; true';
  await eventually(
    () => must('node2', 'sh', '-c', script),
    (text) => text.includes('generated-key') && text.includes('copied-config'),
  );
});

it('a failed command names the stopped services that it may need', async () => {
  expect((await attempt('run', APP, 'web', '--', 'false')).all).toContain(`\`covey start ${APP} db\``);
  await covey('start', APP, 'db');
});

it('a plain covey up starts the app and serves its site', async () => {
  await covey('up');
  expect((await record(APP))?.stopped).toBeNull();
  expect(await fetchPage('node3', HOST, '/release')).toContain('one');
});

it('--no-start stops a running app only after a confirmation, and covey start runs the new release', async () => {
  const release = `two ${Date.now()}\n`;
  await write({ release });
  expect((await attempt('up', '--no-start')).all).toContain(`This deploy stops ${APP}.`);
  expect(await running()).not.toBe('');
  await covey('up', '--no-start', '--yes');
  expect(await running()).toBe('');
  await covey('start', APP);
  expect(await fetchPage('node3', HOST, '/release')).toBe(release);
});

it('a service with `scale: 0` has a volume that moves', async () => {
  await shellIn('keeper', 'echo kept > /own/file');
  await covey('move', APP, '--to', 'node2', '--same-commit');
  expect(await shellIn('keeper', 'cat /own/file')).toBe('kept');
});

it('a new variable does not rebuild the image on the new master, which has no build cache', async () => {
  const built = await shellIn('web', 'cat /built');
  await covey('env', 'set', APP, 'GREETING=made-up-two', '--yes');
  expect(await shellIn('web', 'echo "$GREETING"; cat /built')).toBe(`made-up-two\n${built}`);
});
