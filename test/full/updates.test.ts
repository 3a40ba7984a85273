import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it, onTestFailed } from 'vitest';
import type { AppImage__Output as AppImage } from '../../src/generated/covey/v1/AppImage.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';
import { createLaptop, removeApp } from '../e2e/up/laptop.ts';
import { startMailServer } from '../support/mail-server.ts';

const HOST = 'updates.lab';
const BASE = `${REGISTRY}/base:1`;
const TOOL = `${REGISTRY}/tool:1`;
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
let app: PublishedApp;

/** Pushes a new image to the registry under `name`, with `variable` in its environment. */
async function pushImage(name: string, variable: string): Promise<void> {
  const container = (await must('node1', 'docker', 'create', 'debian:trixie-slim')).trim();
  await must('node1', 'docker', 'commit', '--change', `ENV ${variable}`, container, TEMPORARY_TAG);
  await must('node1', 'docker', 'rm', container);
  await push('node1', TEMPORARY_TAG, name);
}

const served = async () => (await requestVia('node2', { host: HOST, path: '/release' })).body.trim();

async function outdated(): Promise<Record<string, boolean>> {
  const { stdout } = await covey('node2', 'outdated', app.name, '--json');
  const { images } = JSON.parse(stdout) as { images: AppImage[] };
  return Object.fromEntries(
    images.map(({ service, image, outdated: isOutdated }) => [`${service} ${image}`, isOutdated]),
  );
}

async function lastOperation(): Promise<string> {
  const { stdout } = await covey('node2', 'history', app.name, '--json');
  const { operations } = JSON.parse(stdout) as { operations: PastOperation[] };
  const { operation, outcome } = operations.at(-1) ?? {};
  return `${operation} ${outcome}`;
}

/**
 * Runs `covey app update` while clients send requests through every node, and checks that none fails.
 */
async function update() {
  const traffic = startTraffic(HOST, '/release');
  const result = await covey('node3', 'update', app.name);
  const { failed } = await traffic.end();
  expect(failed).toEqual([]);
  return result;
}

beforeAll(async () => {
  app = await publish('updates', { compose, files: { Dockerfile, release: null } });
  await destroy(app.http);
  await startRegistry('node1');
  await pushImage(BASE, 'STAMP=one');
  await pushImage(TOOL, 'STAMP=one');
  await deploy('node2', app.http, '--master', 'node1');
});
afterAll(async () => {
  await destroy(app.http);
  await stopRegistry('node1');
  await must('node1', 'docker', 'rmi', TEMPORARY_TAG);
});

it('a newer image in the registry is reported and deployed, and the update is undone if it does not start', async () => {
  expect(await served()).toBe('one');
  await pushImage(BASE, 'STAMP=two');
  expect(await outdated()).toEqual({ [`web ${BASE}`]: true, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'app', app.name)).stdout).toContain(`outdated    ${BASE} (web)`);

  expect(await update()).toMatchObject({ exitCode: 0 });
  expect([await served(), await lastOperation()]).toEqual(['two', 'update done']);
  expect(await outdated()).toEqual({ [`web ${BASE}`]: false, [`tool ${TOOL}`]: false });
  expect((await covey('node2', 'update', app.name)).stdout).toContain('Nothing is deployed');

  // With this PATH, the app cannot start.
  await pushImage(BASE, 'PATH=/nowhere');
  const broken = await update();
  expect(broken.exitCode).not.toBe(0);
  expect([await served(), await lastOperation()]).toEqual(['two', 'update failed']);
});

it('a scheduled update deploys a good image, mails the failure of a broken one, and lets a young one wait', async () => {
  await using cleanup = new AsyncDisposableStack();
  const laptop = await createLaptop();
  cleanup.defer(laptop.remove);
  const [, gateway = ''] = /via (\S+)/.exec(await must('node1', 'ip', 'route', 'show', 'default')) ?? [];
  const mail = await startMailServer({ authOptional: true, disabledCommands: ['STARTTLS'] }, gateway);
  cleanup.defer(mail.close);
  const hook = {
    url: `smtp://${gateway}:${mail.port}`,
    plaintext: true,
    from: 'c@lab.test',
    to: 'ops@lab.test',
  };
  await laptop.write('.', { 'hook.yml': JSON.stringify(hook) });
  await laptop.covey('.', 'cluster', 'config', 'set', 'webhooks.updates', '--file', 'hook.yml');
  cleanup.defer(
    async () => void (await laptop.covey('.', 'cluster', 'config', 'remove', 'webhooks.updates')),
  );
  const mailed = () => mail.received.map(({ text }) => text).join('\n');
  onTestFailed(() => void process.stderr.write(mailed()));

  const imageOf = (name: string) => `${REGISTRY}/${name}:1`;
  const cli = (...args: string[]) => laptop.covey('.', 'app', ...args);
  const inspect = async (container: string, format: string) =>
    (await runOn('node1', ['docker', 'inspect', '--format', format, container])).stdout;
  const stampOf = async (container: string) =>
    /STAMP=(\w+)/.exec(await inspect(container, '{{.Config.Env}}'))?.[1];
  const startOf = (container: string) => inspect(container, '{{.Id}} {{.State.StartedAt}}');
  const isLive = (container: string, stamp: string) =>
    eventually(
      () => stampOf(container),
      (found) => found === stamp,
      150_000,
    );
  const server = await readFile(new URL('../e2e/app/server.pl', import.meta.url), 'utf8');
  const withTool = (name: string) =>
    `  tool: {image: "${imageOf(name)}", command: [sleep, infinity], init: true}\n`;
  const apps = { broken: '', good: withTool('good'), young: withTool('unchanged') };
  for (const name of [...Object.keys(apps), 'unchanged']) await pushImage(imageOf(name), 'STAMP=one');
  cleanup.defer(async () => void (await Promise.all(Object.keys(apps).map(removeApp))));
  const create = async ([name, tool]: [string, string]) => {
    await laptop.write(name, {
      'compose.yaml': `services:\n  web: {build: ., ports: ["80:8000"], volumes: ["data:/data"]}\n${tool}volumes: {data: {}}\n`,
      Dockerfile: `FROM ${imageOf(name)}\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n`,
      'server.pl': server,
    });
    await laptop.covey(
      name,
      'up',
      '--domain',
      `${name}.up.lab`,
      '--master',
      'node1',
      '--slave',
      'node2',
      '--yes',
    );
  };
  await Promise.all(Object.entries(apps).map(create));
  const untouched = () => Promise.all(['broken-web-1', 'young-tool-1'].map(startOf));
  const before = await untouched();

  // With this variable, Perl exits at once.
  await pushImage(imageOf('broken'), 'PERL5OPT=-MNoSuchModule');
  await pushImage(imageOf('good'), 'STAMP=two');
  await pushImage(imageOf('young'), 'STAMP=two');
  const schedule = async (name: string) => {
    await cli(
      'update',
      name,
      '--schedule',
      '* * * * *',
      '--zone',
      'Europe/Paris',
      ...(name === 'young' ? ['--min-age', '1d'] : []),
    );
  };
  await Promise.all(Object.keys(apps).map(schedule));
  expect(await cli('outdated', 'young')).toContain('newer, too young until');
  const seenBy = Date.now();
  expect(await cli('show', 'young')).toContain(
    'at "* * * * *" (Europe/Paris), after a rehearsal, with images at least 1 d old',
  );

  await Promise.all([isLive('good-web-1', 'two'), isLive('good-tool-1', 'two')]);
  expect(await stampOf('young-web-1')).toBe('one');

  // The tag moves on, and only its earlier image is old enough.
  await pushImage(imageOf('young'), 'STAMP=three');
  await cli('update', 'young', '--min-age', `${Math.floor((Date.now() - seenBy) / 2_000)}s`);
  await isLive('young-web-1', 'two');

  await expect
    .poll(mailed, { timeout: 180_000 })
    .toMatch(/of broken failed.*failed the rehearsal.*compilation aborted/);
  expect(await untouched()).toEqual(before);
  expect((await cli('outdated', 'good')).match(/up to date$/gm)).toHaveLength(2);
  await cli('update', 'good', '--schedule', 'off', '--wait');
  await laptop.covey('.', 'rollback', 'good', '--code-only', '--yes');
  expect(await record('good')).toMatchObject({ update_overrides: { schedule: 'off' } });
}, 720_000);
