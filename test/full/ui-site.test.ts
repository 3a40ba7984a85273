// The web UI as a site of the cluster, while the node that serves it loses power.
import { setTimeout as pause } from 'node:timers/promises';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { waitForPeer } from '../e2e/peer-settings.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  requestVia,
  rootCertificate,
} from '../e2e/support.ts';
import { createLaptop, fetchPage } from '../e2e/up/laptop.ts';
import { createUserToken, openWebUi } from '../e2e/web-ui.ts';
import { findAccessibilityViolations } from '../integration/ui/browser.ts';
import { launchChromium } from '../support/chromium.ts';

const SITE = 'pages.lab';
const ADMIN = 'site-admin';
const cleanup = new AsyncDisposableStack();
let browser: Browser;

/** Deploys `examples/pages` as its README describes. */
async function serveAsSite(): Promise<void> {
  const laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  const nodes = await Promise.all(NODES.map(async (node) => `https://${await lab.address(node)}:7700`));
  const ca = await must('node1', 'cat', '/etc/covey/tls/ca.pem');
  await laptop.write(
    'pages',
    { '.env': `SITE=${SITE}\nNODES=${nodes.join(' ')}\n`, 'web/ca.pem': ca },
    'examples/pages',
  );
  const { http } = await lab.publish(laptop.pathOf('pages'), 'pages', 'master');
  cleanup.defer(() => destroy(http));
  await deploy('node1', http, '--master', 'node1');
  await fetchPage('node2', SITE, '/');
}

/** Calls a method through the site on node2. */
function callSite(method: string, key: string, ca: string) {
  const request = { path: `/api/${method}`, headers: { 'x-covey-key': key }, body: Buffer.from('{}') };
  return requestVia('node2', { host: SITE, ca, ...request });
}

/** Returns a token whose requests the site forwards to node1. The site chooses by a hash of the token. */
async function tokenServedByNode1(ca: string): Promise<string> {
  const tryToken = async () => {
    const key = (await must('node1', 'covey', 'user', 'token', 'add', ADMIN)).trim();
    // Without a name, Doctor checks the node that receives the call.
    return { key, node: JSON.parse((await callSite('Doctor', key, ca)).body).reply?.findings[0].node };
  };
  return (await eventually(tryToken, ({ node }) => node === 'node1', 180_000)).key;
}

beforeAll(async () => {
  const removeAdmin = async () => void (await covey('node3', 'user', 'remove', ADMIN));
  await removeAdmin();
  cleanup.defer(removeAdmin);
  // Nodes reject browsers until the cluster has a token.
  await createUserToken(ADMIN, '--role', 'admin');
  await serveAsSite();
  browser = cleanup.use(
    await launchChromium(`--host-resolver-rules=MAP ${SITE} ${await lab.address('node2')}`),
  );
});
afterAll(() => cleanup.disposeAsync());

it('if the serving node is lost, the site continues on another node, and a direct page recovers later', async () => {
  const site = await openWebUi(browser, `https://${SITE}`);
  const ca = await rootCertificate('node2');
  const key = await tokenServedByNode1(ca);
  await site.signIn(key);
  const ui = await openWebUi(browser, `https://${await lab.address('node1')}:7700`);
  await ui.signIn(key);
  const lostNode = '.node-card[aria-label=node1] .badge[data-tone=bad]';
  // The power cut must not damage the site's new image and its build cache.
  await must('node1', 'sync');
  await lab.kill('node1');
  try {
    await ui.waitForText('open the web UI on another node');
    await site.page.waitForSelector(lostNode);
    await site.page.waitForSelector('[aria-label=Problems]');
    expect(await findAccessibilityViolations(site.page)).toEqual([]);
    // A proxy that periodically tries the lost node again fails some POST requests, because it cannot
    // repeat them. 25 s covers two periods of 10 s.
    for (const end = Date.now() + 25_000; Date.now() < end; await pause(100))
      expect(await callSite('WhoAmI', key, ca)).toMatchObject({ status: 200 });
    // Retry the reload, because the browser aborts one if the host's networks change, as they do here.
    await eventually(
      () => site.page.reload().then(() => site.page.waitForSelector(lostNode, { timeout: 20_000 })),
      Boolean,
    );
  } finally {
    await lab.start('node1');
    await waitForPeer('node1');
  }
  await site.page.waitForSelector(lostNode, { hidden: true });
  await ui.page.waitForSelector('[role=alert]', { hidden: true });
  expect(ui.errors).toEqual([]);
});
