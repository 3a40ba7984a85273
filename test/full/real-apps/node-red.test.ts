// The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { record } from '../../e2e/support.ts';
import { type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { createLaptopWith } from '../../real-apps/laptop.ts';
import { deployGreeting, loginHeader, NODE_RED_HOST, readGreeting } from '../../real-apps/node-red/client.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { type Browser, browser } from '../examples/browser.ts';

const APP = 'flows';
const WAIT = { timeout: 30_000, interval: 500 };
/** On Linux, covey keeps the owner 501, and Node-RED cannot write under Compose either. */
const AS_MACOS = {
  NODE_OPTIONS: "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'darwin'})",
};
let laptop: Laptop;
let site: Browser;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const expectGreeting = (text: string) => expect.poll(() => readGreeting(site, 'node3'), WAIT).toBe(text);

async function upFromMac(...args: string[]): Promise<void> {
  const { exitCode, all } = await laptop.attempt(APP, ['up', ...args], AS_MACOS);
  expect(exitCode, all).toBe(0);
}

async function expectProtectedEditor(): Promise<void> {
  const statusWith = async (headers = {}) => (await site.visit('node3', '/', { headers })).status;
  await expect.poll(() => statusWith(loginHeader()), WAIT).toBe(200);
  expect(await statusWith()).toBe(401);
  expect(await statusWith(loginHeader('wrong'))).toBe(401);
  expect((await site.visit('node3', '/flows')).status).toBe(401);
}

beforeAll(async () => {
  laptop = await createLaptopWith('node-red', APP);
  await run(['chown', '-R', '501:20', laptop.pathOf(APP)]);
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it("protects the editor with the password in the project's Traefik labels", async () => {
  await upFromMac('--master', 'node1', '--slave', 'node2', '--yes');
  site = await browser(NODE_RED_HOST);
  await expectProtectedEditor();
});

it('lets user 1000 save a flow in a ./data that belonged to user 501', async () => {
  await deployGreeting(site, 'node3', 'first release');
  await expectGreeting('first release');
  const owners = await covey('exec', APP, '--', 'stat', '-c', '%u', '/data', '/data/settings.js');
  expect(owners).toBe('1000\n1000');
});

it("fails no request in a restart, although the image's health check has an interval of 30 s", async () => {
  const visit = async () => expect(await readGreeting(site, 'node3')).toBe('first release');
  expect(await failuresDuring(() => covey('restart', APP), visit)).toEqual([]);
});

it('keeps a flow and the password in a move', async () => {
  await laptop.write(APP, { 'NOTES.md': 'The second release.\n' });
  await upFromMac();
  await deployGreeting(site, 'node3', 'second release');
  await covey('move', APP, '--to', 'node3', '--slave', 'node2');
  await expectGreeting('second release');
  await expectProtectedEditor();
});

it('returns to the flow of the first release in a rollback after the move', async () => {
  await covey('rollback', APP, '--yes');
  await expectGreeting('first release');
  expect(await record(APP)).toMatchObject({ master: 'node3' });
  await expectProtectedEditor();
});
