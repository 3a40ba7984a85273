import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { must, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { launchChromium } from '../../support/chromium.ts';

const APP = 'tagged';
const USER = 'tagged-operator';
const WIKI = `${REGISTRY}/wiki`;
const BASE = `${REGISTRY}/runtime`;
const DOCKER_CONFIG = ['--config', '/etc/covey/docker'];
const PASSWORD = 'lab-password';

const cleanup = new AsyncDisposableStack();
let laptop: Laptop;

/** Pushes an image that has `stamp` in its environment and runs `command`. */
async function publish(names: string[], stamp: string, command = 'sleep infinity'): Promise<void> {
  const input = `FROM debian:trixie-slim\nENV STAMP=${stamp}\nSTOPSIGNAL SIGKILL\nCMD ${command}\n`;
  await runOn('node1', ['docker', 'build', '--quiet', '--tag', `${APP}-next`, '-'], { input });
  for (const name of names) await push('node1', `${APP}-next`, name, DOCKER_CONFIG);
  await must('node1', 'docker', 'rmi', `${APP}-next`);
}

const runningStamp = async () =>
  (await must('node1', 'docker', 'exec', `${APP}-wiki-1`, 'printenv', 'STAMP')).trim();

beforeAll(async () => {
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  await startRegistry('node1', { password: PASSWORD });
  cleanup.defer(() => stopRegistry('node1'));
  const login = ['docker', ...DOCKER_CONFIG, 'login', '--username', 'ops', '--password-stdin', REGISTRY];
  await runOn('node1', login, { input: PASSWORD });
  cleanup.defer(async () => void (await must('node1', 'docker', ...DOCKER_CONFIG, 'logout', REGISTRY)));
  await publish(
    [`${WIKI}:1.4.2`, `${WIKI}:1.4.7`, `${WIKI}:1.5.0-rc1`, `${BASE}:17-slim`, `${BASE}:18-slim`],
    'one',
  );
  await publish([`${WIKI}:2.0.0`], 'broken', 'echo Unknown schema; exit 1');
  await laptop.write(APP, {
    'compose.yaml': `services:\n  wiki: {image: "${WIKI}:1.4.2", volumes: ["data:/data"]}\n  worker: {build: .}\nvolumes:\n  data:\n`,
    Dockerfile: `FROM ${BASE}:17-slim\n`,
  });
  cleanup.defer(() => removeApp(APP));
  await laptop.covey(APP, 'up', '--master', 'node1', '--slave', 'node2', '--yes');
  await publish([`${WIKI}:1.4.2`], 'two');
});
afterAll(() => cleanup.disposeAsync());

it('covey app outdated lists the newer tags of an image and a base image in a private registry', async () => {
  const output = await laptop.covey(APP, 'app', 'outdated', APP);
  expect(output).toMatch(/wiki:1\.4\.2 +1\.4\.7 +- +2\.0\.0\n/);
  expect(output).toMatch(/built on \S+:17-slim +- +- +18-slim\n/);
});

it('the web UI rehearses newer tags without changing the app, and deploys a rehearsed image', async () => {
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
  expect(await rehearse('1.4.7')).toContain(`in the compose file to image: ${WIKI}:1.4.7`);
  expect(await rehearse('1.4.2')).toContain('The rehearsal passed on node2.');
  expect(await runningStamp()).toBe('one');

  await publish([`${WIKI}:1.4.2`], 'untested');
  await ui.click('Deploy these images');
  await ui.submit('Deploy');
  await expect
    .poll(() => ui.textsOf('main .alert'), { timeout: 10_000 })
    .not.toContainEqual(expect.stringContaining('rehearsal'));
  expect(await outcome()).toMatch(/^Done in/);
  expect(await runningStamp()).toBe('two');
  expect(ui.errors).toEqual([]);
});
