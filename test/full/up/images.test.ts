// The images that each command takes from a private registry. The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { must, NODES, runOn } from '../../e2e/support.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { launchChromium } from '../../support/chromium.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'tagged';
const USER = 'tagged-operator';
const DOCKER_CONFIG = ['--config', '/etc/covey/docker'];
const PASSWORD = 'lab-password';
const WIKI = `${REGISTRY}/wiki`;
const BASE = `${REGISTRY}/runtime`;
/** The images in the registry, by the service that runs each. */
const IMAGES = {
  wiki: `${WIKI}:1.4.2`,
  always: `${REGISTRY}/always:latest`,
  daily: `${REGISTRY}/daily:latest`,
  published: `${REGISTRY}/published:latest`,
};
const COMPOSE = `services:
  wiki: {image: "${IMAGES.wiki}", volumes: ["data:/data"]}
  always: {image: "${IMAGES.always}", pull_policy: always, environment: [WORD]}
  daily: {image: "${IMAGES.daily}", pull_policy: daily}
  published: {image: "${IMAGES.published}", build: .}
  worker: {build: .}
volumes:
  data:
`;

const cleanup = new AsyncDisposableStack();
afterAll(() => cleanup.disposeAsync());
const { covey, write } = useProject(APP);

/** Pushes an image that has `stamp` in its environment. The names on the node stay as they were. */
async function publish(names: string[], stamp: string, command = 'sleep infinity'): Promise<void> {
  const input = `FROM debian:trixie-slim\nENV STAMP=${stamp}\nSTOPSIGNAL SIGKILL\nCMD ${command}\n`;
  await runOn('node1', ['docker', 'build', '--quiet', '--tag', `${APP}-next`, '-'], { input });
  for (const name of names) {
    const local = (await must('node1', 'docker', 'images', '--quiet', name)).trim();
    await push('node1', `${APP}-next`, name, DOCKER_CONFIG);
    if (local !== '') await must('node1', 'docker', 'tag', local, name);
  }
  await must('node1', 'docker', 'rmi', `${APP}-next`);
}

/** Returns the stamps of the running services, in the order of `IMAGES`. */
async function stamps(): Promise<string> {
  const read = (service: string) =>
    must('node1', 'docker', 'exec', `${APP}-${service}-1`, 'printenv', 'STAMP');
  return (await Promise.all(Object.keys(IMAGES).map(read))).map((stamp) => stamp.trim()).join(' ');
}

beforeAll(async () => {
  await startRegistry('node1', { password: PASSWORD });
  cleanup.defer(() => stopRegistry('node1'));
  const login = ['docker', ...DOCKER_CONFIG, 'login', '--username', 'ops', '--password-stdin', REGISTRY];
  await runOn('node1', login, { input: PASSWORD });
  cleanup.defer(async () => void (await must('node1', 'docker', ...DOCKER_CONFIG, 'logout', REGISTRY)));
  const otherTags = [`${WIKI}:1.4.7`, `${WIKI}:1.5.0-rc1`, `${BASE}:17-slim`, `${BASE}:18-slim`];
  const names = [...Object.values(IMAGES), ...otherTags];
  for (const node of NODES)
    cleanup.defer(async () => void (await runOn(node, ['docker', 'rmi', ...names, `${WIKI}:2.0.0`])));
  await publish(names, 'one');
  await publish([`${WIKI}:2.0.0`], 'broken', 'echo Unknown schema; exit 1');
  await write({ 'compose.yaml': COMPOSE, Dockerfile: `FROM ${BASE}:17-slim\nENV STAMP=source\n` });
});

it('the first deploy pulls the image of a service that it could also build, and says so', async () => {
  expect(await covey('up', ...ON_NODES)).toContain('Service published runs the existing image');
  expect(await stamps()).toBe('one one one one');
});

it('a new variable pulls nothing, and covey up pulls only for `pull_policy: always`', async () => {
  await publish(Object.values(IMAGES), 'two');
  await covey('env', 'set', APP, 'WORD=x');
  expect(await stamps()).toBe('one one one one');
  await covey('up');
  expect(await stamps()).toBe('one two one one');
});

it('covey app outdated lists the newer tags of an image and of a base image', async () => {
  const output = await covey('app', 'outdated', APP);
  expect(output).toMatch(/wiki:1\.4\.2 +1\.4\.7 +- +2\.0\.0\n/);
  expect(output).toMatch(/built on \S+:17-slim +- +- +18-slim\n/);
});

it('the web UI rehearses newer images without changing the app, and deploys exactly those', async () => {
  const token = await createUserToken(USER, '--role', 'operator');
  cleanup.defer(async () => void (await must('node3', 'covey', 'user', 'remove', USER)));
  const browser = cleanup.use(await launchChromium());
  const ui = await openWebUi(browser, `https://${await lab.address('node3')}:7700`);
  await ui.signIn(token);
  const outcome = async () => {
    await ui.page.waitForSelector('main .alert:is([data-tone=ok], [data-tone=bad])', { timeout: 120_000 });
    return (await ui.textsOf('main .alert')).join('\n');
  };
  const rehearse = async (tag: string) => {
    await ui.open(`app/${APP}/settings`);
    await ui.click(`Rehearse ${WIKI}:${tag}`);
    await ui.submit('Start the rehearsal');
    return await outcome();
  };
  expect(await rehearse('2.0.0')).toContain('Unknown schema');
  expect(await rehearse('1.4.2')).toContain('The rehearsal passed on node2.');
  expect(await stamps()).toBe('one two one one');

  await publish([IMAGES.wiki], 'untested');
  await ui.click('Deploy these images');
  await ui.submit('Deploy');
  await expect
    .poll(() => ui.textsOf('main .alert'), { timeout: 10_000 })
    .not.toContainEqual(expect.stringContaining('rehearsal'));
  expect(await outcome()).toMatch(/^Done in/);
  expect(await stamps()).toBe('two two two two');
  expect(ui.errors).toEqual([]);
});
