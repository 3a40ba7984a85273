// The tests run in order, on one app.
import { appendFile, mkdir } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { fetchPage, type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';
import { createLaptopWith } from '../../real-apps/laptop.ts';
import { logIn, register, SYNAPSE_HOST } from '../../real-apps/synapse/client.ts';
import { PASSWORD } from '../examples/application.ts';
import { type Browser, browser } from '../examples/browser.ts';

const APP = 'chat';
const CONFIG = '/data/homeserver.yaml';
let laptop: Laptop;
let site: Browser;

const covey = (...args: string[]) => laptop.covey(APP, ...args);

beforeAll(async () => {
  laptop = await createLaptopWith('synapse', APP);
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it('uses the existing image of a service that also has `build`', async () => {
  await covey('up', '--no-start', '--domain', SYNAPSE_HOST, '--master', 'node1', '--slave', 'node2', '--yes');
  const filters = ['--filter', `name=${APP}`, '--filter', 'ancestor=matrixdotorg/synapse:covey-lab'];
  expect(await must('node1', 'docker', 'ps', '--all', '--format', '{{.State}}', ...filters)).toMatch(
    /^created\s*$/,
  );
});

it('starts after `generate`, and lets a registered user log in', async () => {
  await covey('run', APP, 'synapse', '--', 'generate');
  await covey('start', APP);
  const user = ['--user', 'alice', '--password', PASSWORD, '--no-admin', 'http://127.0.0.1:8008'];
  await covey('exec', APP, 'synapse', '--', 'register_new_matrix_user', '--config', CONFIG, ...user);
  await fetchPage('node3', SYNAPSE_HOST, '/health');
  site = await browser(SYNAPSE_HOST);
  expect(await logIn(site, 'node3', 'alice')).toMatchObject({ user_id: `@alice:${SYNAPSE_HOST}` });
});

it('applies a local edit of homeserver.yaml with the command in the note', async () => {
  await expect(register(site, 'node3', 'bob')).rejects.toThrow('403');
  await mkdir(laptop.pathOf(`${APP}/files`));
  await covey('cp', `${APP}:synapse:${CONFIG}`, 'files');
  await appendFile(
    laptop.pathOf(`${APP}/files/homeserver.yaml`),
    '\nenable_registration: true\nenable_registration_without_verification: true\n',
  );
  const note = await covey('up');
  await laptop.paste(
    `cd ${APP} && ${suggestionIn(note, 'homeserver.yaml')} && ${suggestionIn(note, 'restart')}`,
  );
  expect(await register(site, 'node3', 'bob')).toMatchObject({ user_id: `@bob:${SYNAPSE_HOST}` });
  expect(await covey('up', '--plan')).not.toContain('Local changes');
});
