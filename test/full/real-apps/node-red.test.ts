// Node-RED behind Traefik labels. Its image has a health check with Docker's default interval of 30 s.
import { expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { browser } from '../../real-apps/browser.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { NODE_RED_HOST, nodeRedClient } from '../../real-apps/node-red/client.ts';

const APP = 'flows';
/** On Linux, covey keeps the owner 501, and Node-RED cannot write under Compose either. */
const AS_MACOS = {
  NODE_OPTIONS: "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'darwin'})",
};
const flows = useDeployment('node-red', APP);

it("protects the editor with the password in the project's Traefik labels", async () => {
  await run(['chown', '-R', '501:20', flows.laptop.pathOf(APP)]);
  const { exitCode, all } = await flows.laptop.attempt(APP, ['up', ...FIRST_PLACEMENT], AS_MACOS);
  expect(exitCode, all).toBe(0);
  flows.connect(await nodeRedClient(await browser(NODE_RED_HOST)));
  await flows.client.verify?.();
});

it('gives user 1000 a ./data that belonged to user 501', async () => {
  const owners = await flows.covey('exec', APP, '--', 'stat', '-c', '%u', '/data', '/data/settings.js');
  expect(owners).toBe('1000\n1000');
});

it('fails no request and keeps the password in a deploy, despite the slow health check', async () => {
  await flows.editService('node-red', { environment: { RELEASE: 'second' } });
  await flows.expectNoFailedRequest('change', () => flows.covey('up'));
  expect((await flows.containers())['node-red']?.environment).toContain('RELEASE=second');
});
