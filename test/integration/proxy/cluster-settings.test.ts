import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { run } from '../../../lab/run.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { followLiveSettings } from '../../../src/peer/proxies/settings.ts';
import { cleanup, root, signal, startPeer, useSettingsCluster } from '../handlers/config/cluster.ts';
import { startAcmeCa } from './acme-ca.ts';
import { nodeApplier } from './node-applier.ts';
import { startNode } from './support.ts';

useSettingsCluster();

const HOST = 'shop.example.com';
const CLIENT = '203.0.113.9';

test('running proxies adopt the ACME server and the trusted proxies of the cluster', async () => {
  const network = `covey-test-settings-${randomBytes(3).toString('hex')}`;
  await run(['docker', 'network', 'create', network]);
  cleanup.add(() => run(['docker', 'network', 'rm', network]));
  const node = await startNode({ network, trusted: (): string[] => peer.live.edge.get().trusted });
  cleanup.add(node.dispose);
  const ca = await startAcmeCa(network, () => [node.address]);
  cleanup.add(ca.dispose);
  const peer = await startPeer(1, { env: { COVEY_CADDY_STORAGE: `${node.data}/caddy` } });
  const applier = nodeApplier('node1', node, root, { settings: { internalCa: false } });
  let addresses = `http://${HOST}`;
  let applying: Promise<unknown> = Promise.resolve();
  function apply(): Promise<unknown> {
    const caddyfile = `${addresses} {\n\trespond "{client_ip}"\n}`;
    const record = {
      repo_url: 'https://git.test/shop',
      branch: 'main',
      master: 'node1',
      ip: node.address,
      domains: [HOST],
      caddyfile,
    };
    const apps = [{ key: 'app/shop', value: JSON.stringify(record), modifyIndex: 1 }];
    const view = viewOf({ apps, maintenance: [], members: [{ name: 'node1', address: node.address }] });
    applying = applying.then(async () => expect(await applier.apply(view, signal)).toEqual([]));
    return applying;
  }
  // On a real node, Caddy's storage has the same path for the peer and for Caddy.
  const reconfigure: typeof applier.reconfigure = ({ acme, ...edge }) =>
    applier.reconfigure({ ...edge, acme: { ...acme, caRoot: acme.caRoot?.replace(node.data, '/data') } });
  followLiveSettings(peer.live, { reconfigure }, apply);
  const clientAddress = async () => {
    await applying;
    return (await node.visit(HOST, '/', 'GET', { 'x-forwarded-for': CLIENT, connection: 'close' })).body;
  };

  await apply();
  const proxy = await clientAddress();
  expect(proxy).not.toBe(CLIENT);
  await peer.set({ 'edge.trusted': proxy });
  expect(await clientAddress()).toBe(CLIENT);
  await peer.set({ 'edge.proxyProtocol': proxy });
  await expect(clientAddress()).rejects.toMatchObject({ code: 'ECONNRESET' });
  await peer.unset('edge.trusted', 'edge.proxyProtocol');
  expect(await clientAddress()).toBe(proxy);

  await peer.set({
    'acme.email': 'ops@example.com',
    'acme.ca': ca.directory,
    'acme.caRoot': await readFile(ca.serverRoot, 'utf8'),
  });
  await applying;
  // Checked before there is an HTTPS site, so that Caddy never contacts a public CA.
  const { live } = await applier.show(viewOf({ apps: [], maintenance: [], members: [] }));
  expect(live.Caddyfile).toContain(`acme_ca ${ca.directory}`);
  addresses = `https://${HOST}`;
  await apply();
  await expect.poll(() => node.visitTls(HOST, [ca.root]), { timeout: 60_000 }).toMatchObject({ status: 200 });
  expect(JSON.stringify(await node.caddyConfig())).toContain('ops@example.com');
});
