// Manual and scheduled image updates. The schedules are set first, and run during the manual update.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { waitForPeer } from '../e2e/peer-settings.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
} from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../e2e/up/notes-project.ts';
import { startMailServer } from '../support/mail-server.ts';

const HOST = 'updates.lab';
const imageOf = (name: string) => `${REGISTRY}/${name}:1`;
const [BASE, TOOL] = [imageOf('base'), imageOf('tool')];
const TEMPORARY_TAG = 'covey-test/updates';

const compose = `services:
  web:
    build: .
    environment:
      - |
        CADDYFILE=http://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["data:/data"]
    networks: [cluster_default]
  tool:
    image: ${TOOL}
    command: [sleep, infinity]
    init: true
volumes:
  data: { driver: "anybox/buttervolume:latest" }
networks:
  cluster_default:
    external: true
`;
const Dockerfile = `ARG VERSION=1
FROM ${REGISTRY}/base:\${VERSION}
COPY server.pl /srv/
CMD echo "$STAMP" > /srv/release; exec perl /srv/server.pl
`;
const cleanup = new AsyncDisposableStack();
let app: PublishedApp;
let laptop: Laptop;
let mailed: () => string;
let firstStartOfBroken: string;

/** Pushes a new image to the registry under `name`, with `variable` in its environment. */
async function pushImage(name: string, variable: string): Promise<void> {
  const container = (await must('node1', 'docker', 'create', 'debian:trixie-slim')).trim();
  await must('node1', 'docker', 'commit', '--change', `ENV ${variable}`, container, TEMPORARY_TAG);
  await must('node1', 'docker', 'rm', container);
  await push('node1', TEMPORARY_TAG, name);
}

const served = async () => (await requestVia('node2', { host: HOST, path: '/release' })).body.trim();

async function outdated(): Promise<Record<string, boolean>> {
  const { stdout } = await covey('node2', 'app', 'outdated', app.name, '--json');
  const { images } = JSON.parse(stdout) as { images: AppImage[] };
  return Object.fromEntries(
    images.map(({ service, image, outdated: isOutdated }) => [`${service} ${image}`, isOutdated]),
  );
}

async function lastOperation(): Promise<string> {
  const { stdout } = await covey('node2', 'app', 'history', app.name, '--json');
  const { operations } = JSON.parse(stdout) as { operations: PastOperation[] };
  const { operation, outcome } = operations.at(-1) ?? {};
  return `${operation} ${outcome}`;
}

/**
 * Runs `covey app update` while clients send requests through every node, and checks that none fails.
 */
async function update() {
  const traffic = startTraffic(HOST, '/release');
  const result = await covey('node3', 'app', 'update', app.name);
  const { failed } = await traffic.end();
  expect(failed).toEqual([]);
  return result;
}

const cli = (...args: string[]) => laptop.covey('.', 'app', ...args);
const inspect = (container: string, format: string) =>
  must('node1', 'docker', 'inspect', '--format', format, container);
const startOfBroken = () => inspect('broken-web-1', '{{.Id}} {{.State.StartedAt}}');

/** Has the cluster mail its events to this host. Returns a function that returns the text of all mails. */
async function receiveMail(): Promise<() => string> {
  const [, gateway = ''] = /via (\S+)/.exec(await must('node1', 'ip', 'route', 'show', 'default')) ?? [];
  const mail = await startMailServer({ authOptional: true, disabledCommands: ['STARTTLS'] }, gateway);
  cleanup.defer(mail.close);
  const url = `smtp://${gateway}:${mail.port}`;
  const hook = { url, plaintext: true, from: 'c@lab.test', to: 'ops@lab.test' };
  await laptop.write('.', { 'hook.yml': JSON.stringify(hook) });
  const config = async (...args: string[]) => void (await laptop.covey('.', 'cluster', 'config', ...args));
  await config('set', 'webhooks.updates', '--file', 'hook.yml');
  cleanup.defer(() => config('remove', 'webhooks.updates'));
  return () => mail.received.map(({ text }) => text).join('\n');
}

/** Deploys an app whose service `web` is built on the image of the app's name. */
async function createApp(name: string, otherServices = {}): Promise<void> {
  await removeApp(name);
  cleanup.defer(() => removeApp(name));
  const web = { build: '.', ports: ['80:8000'], volumes: ['data:/data'] };
  const files = {
    'compose.yaml': JSON.stringify({ services: { web, ...otherServices }, volumes: { data: {} } }),
    Dockerfile: `FROM ${imageOf(name)}\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n`,
  };
  await laptop.write(name, files, NOTES_TEMPLATE);
  const placement = ['--master', 'node1', '--replica', 'node2', '--yes'];
  await laptop.covey(name, 'up', '--domain', `${name}.up.lab`, ...placement);
}

beforeAll(async () => {
  // The peer caches a registry's digests for four hours, so it may have those of an earlier run.
  await must('node1', 'docker', 'restart', 'covey-peer');
  await waitForPeer('node1');
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  await startRegistry('node1');
  cleanup.defer(() => stopRegistry('node1'));
  for (const name of ['base', 'tool', 'good', 'broken']) await pushImage(imageOf(name), 'STAMP=one');
  cleanup.defer(async () => void (await must('node1', 'docker', 'rmi', TEMPORARY_TAG)));
  mailed = await receiveMail();

  app = await publish('updates', { compose, files: { Dockerfile, release: null } });
  await destroy(app.http);
  cleanup.defer(() => destroy(app.http).then(() => dropSnapshots(app)));
  await Promise.all([
    deploy('node2', app.http, '--master', 'node1'),
    createApp('good', { tool: { image: imageOf('good'), command: ['sleep', 'infinity'], init: true } }),
    createApp('broken'),
  ]);
  firstStartOfBroken = await startOfBroken();

  await pushImage(imageOf('good'), 'STAMP=two');
  // With this variable, Perl exits at once.
  await pushImage(imageOf('broken'), 'PERL5OPT=-MNoSuchModule');
  const everyMinute = ['--schedule', '* * * * *', '--zone', 'Europe/Paris'];
  await cli('update', 'good', ...everyMinute);
  await cli('update', 'broken', ...everyMinute, '--min-age', '1d');
});
afterAll(() => cleanup.disposeAsync());

it('a newer image waits until it has the minimum age', async () => {
  expect(await cli('outdated', 'broken')).toContain('newer, too young until');
  expect(await cli('show', 'broken')).toContain(
    'at "* * * * *" (Europe/Paris), after a rehearsal, with images at least 1 d old',
  );
  await cli('update', 'broken', '--min-age', '1s', '--wait');
});

it('a newer image in the registry is reported and deployed, and the update is undone if it does not start', async () => {
  expect(await served()).toBe('one');
  await pushImage(BASE, 'STAMP=two');
  expect(await outdated()).toEqual({ [`web ${BASE}`]: true, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'app', 'show', app.name)).stdout).toContain(`outdated    ${BASE} (web)`);

  expect(await update()).toMatchObject({ exitCode: 0 });
  expect([await served(), await lastOperation()]).toEqual(['two', 'update done']);
  expect(await outdated()).toEqual({ [`web ${BASE}`]: false, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'app', 'update', app.name)).stdout).toContain('Nothing is deployed');

  // With this PATH, the app cannot start.
  await pushImage(BASE, 'PATH=/nowhere');
  const broken = await update();
  expect(broken.exitCode).not.toBe(0);
  expect([await served(), await lastOperation()]).toEqual(['two', 'update failed']);
});

it('a scheduled update deploys a newer image, and a rollback does not bring the schedule back', async () => {
  for (const container of ['good-web-1', 'good-tool-1'])
    await eventually(
      () => inspect(container, '{{.Config.Env}}'),
      (variables) => variables.includes('STAMP=two'),
      150_000,
      1_000,
    );
  await cli('update', 'good', '--schedule', 'off', '--wait');
  expect((await cli('outdated', 'good')).match(/up to date$/gm)).toHaveLength(2);
  await laptop.covey('.', 'rollback', 'good', '--code-only', '--yes');
  expect(await record('good')).toMatchObject({ update_overrides: { schedule: 'off' } });
});

it('a scheduled update mails the failed rehearsal of a broken image, and leaves the app alone', async () => {
  await expect
    .poll(mailed, { timeout: 180_000 })
    .toMatch(/of broken failed.*failed the rehearsal.*compilation aborted/);
  expect(await startOfBroken()).toBe(firstStartOfBroken);
});
