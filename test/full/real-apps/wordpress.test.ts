// WordPress and MariaDB with durable writes. The tests run in order.
import { expect, it } from 'vitest';
import { starveCpu } from '../../../lab/degrade.ts';
import * as lab from '../../../lab/lab.ts';
import { eventually, NODES, record } from '../../e2e/support.ts';
import { type Browser, bodyOf, browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { WORDPRESS_HOST, wordpress, wordpressClient } from '../../real-apps/wordpress/client.ts';

const APP = 'press';
const press = useDeployment('wordpress', APP);
let site: Browser;

const waitUntilActive = () =>
  eventually(
    async () => JSON.parse((await press.laptop.attempt(APP, ['status', '--json'])).stdout).risks,
    (risks) =>
      risks.some(
        ({ app, durability, failover }) => app === APP && durability === 'active' && failover === 'automatic',
      ),
    120_000,
  );

it('is installed through its own form', async () => {
  await press.covey('up', '--domain', WORDPRESS_HOST, '--durable', ...FIRST_PLACEMENT);
  site = await browser(WORDPRESS_HOST);
  await eventually(() => site.ask(GATEWAY, '/wp-admin/install.php'), Boolean);
  press.connect(await wordpressClient(site));
  await press.client.verify?.();
  await waitUntilActive();
});

it('fails no request while the CPUs of all nodes are starved, and during a move', async () => {
  await press.expectNoFailedRequest('CPU starvation', () =>
    Promise.all(NODES.map((node) => starveCpu(node, 15_000))),
  );
  await press.expectNoFailedRequest('move', () => press.covey('move', APP, '--to', 'node2', '--wait'));
  await waitUntilActive();
});

it('keeps a post and an upload that were confirmed just before a power cut', async () => {
  const { text, page, picture } = await wordpress.write(site, GATEWAY, 'The last post');
  try {
    await lab.kill('node2');
    const found = await eventually(
      () => site.ask(GATEWAY, page, { signal: AbortSignal.timeout(5_000) }),
      Boolean,
      180_000,
    );
    expect([(await record(APP))?.master, bodyOf(found)]).toEqual(['node1', expect.stringContaining(text)]);
    expect(bodyOf(await site.ask(GATEWAY, picture))).toContain('PNG');
    expect((await press.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  } finally {
    await lab.start('node2');
  }
  await waitUntilActive();
});
