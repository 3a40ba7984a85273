// Synapse needs a setup command before its first start, and its client keeps a long poll open.
import { appendFile, mkdir } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { fetchPage, suggestionIn } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { testLifeCycle } from '../../real-apps/life-cycle.ts';
import { register, SYNAPSE_HOST, synapseClient } from '../../real-apps/synapse/client.ts';

const APP = 'chat';
const CONFIG = '/data/homeserver.yaml';
const chat = useDeployment('synapse', APP);
const { covey } = chat;
let site: Browser;

it('uses the existing image of a service that also has `build`', async () => {
  await covey('up', '--no-start', '--domain', SYNAPSE_HOST, ...FIRST_PLACEMENT);
  const filters = ['--filter', `name=${APP}`, '--filter', 'ancestor=matrixdotorg/synapse:covey-lab'];
  expect(await must('node1', 'docker', 'ps', '--all', '--format', '{{.State}}', ...filters)).toMatch(
    /^created\s*$/,
  );
});

it('starts after `generate`, and lets a registered user log in', async () => {
  await covey('run', APP, 'synapse', '--', 'generate');
  await covey('start', APP);
  const user = ['--user', 'alice', '--password', PASSWORD, '--admin', 'http://127.0.0.1:8008'];
  await covey('exec', APP, 'synapse', '--', 'register_new_matrix_user', '--config', CONFIG, ...user);
  await fetchPage(GATEWAY, SYNAPSE_HOST, '/health');
  site = await browser(SYNAPSE_HOST);
  chat.connect(await synapseClient(site, 'alice'));
});

it('applies a local edit of homeserver.yaml with the command in the note', async () => {
  await expect(register(site, 'bob')).rejects.toThrow('403');
  await mkdir(chat.laptop.pathOf(`${APP}/files`));
  await covey('cp', `${APP}:synapse:${CONFIG}`, 'files');
  await appendFile(
    chat.laptop.pathOf(`${APP}/files/homeserver.yaml`),
    '\nenable_registration: true\nenable_registration_without_verification: true\n',
  );
  const note = await covey('up');
  await chat.laptop.paste(
    `cd ${APP} && ${suggestionIn(note, 'homeserver.yaml')} && ${suggestionIn(note, 'restart')}`,
  );
  expect(await register(site, 'bob')).toBe(`@bob:${SYNAPSE_HOST}`);
  expect(await covey('up', '--plan')).not.toContain('Local changes');
});

testLifeCycle(chat, {
  service: 'synapse',
  breakage: { command: 'python -m synaps.app.homeserver' },
  error: "No module named 'synaps'",
});
