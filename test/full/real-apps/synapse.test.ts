// Synapse needs a setup command before its first start, and its client keeps a long poll open.
import { expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { SYNAPSE_HOST, synapseClient } from '../../real-apps/synapse/client.ts';

const APP = 'chat';
const CONFIG = '/data/homeserver.yaml';
const chat = useDeployment('synapse', APP);
const { covey } = chat;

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
  chat.connect(await synapseClient(await browser(SYNAPSE_HOST), 'alice'));
});

it('fails neither a request nor the open long poll in a move', async () => {
  await chat.expectNoFailedRequest('move', () => covey('move', APP, '--to', 'node2'));
});
