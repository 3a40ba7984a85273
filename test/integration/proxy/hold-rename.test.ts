import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { withHoldsOfRenamedApps } from '../../../src/proxy/cutover/renamed-apps.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { visitAt } from './direct-client.ts';
import { startHeldApp } from './held-app.ts';
import { nodeApplier } from './node-applier.ts';
import { openWire } from './streams.ts';
import { startNode } from './support.ts';

const HOST = 'renamed.example.com';
const PORT = 2222;
const SCHEMES = ['http', 'https'] as const;

it('requests and connections that were held under the old name continue to the renamed app', async () => {
  const hosts = { 'shop.web-1': 'host-gateway', 'store.web-1': 'host-gateway' };
  const node = await startNode({ publish: [PORT], hosts });
  const apps = { shop: await startHeldApp(), store: await startHeldApp() };
  const state = await mkdtemp(join(tmpdir(), 'covey-hold-'));
  const diversions = createDiversions(node.run, IDLE_APP_LIMITS);
  const register = vi.spyOn(diversions, 'register');
  const server = await serveHoldSubrequests(diversions, { host: apps.shop.host, port: 0 });
  onTestFinished(async () => {
    await server.close();
    for (const app of Object.values(apps)) await app.stop();
    await node.dispose();
    await rm(state, { recursive: true, force: true });
  });
  const questions = `${apps.shop.host}:${server.port}`;
  const haproxySettings = { ...haproxyDefaults, proof: NODE_SECRET, questions };
  const applier = nodeApplier('n1', node, state, { haproxySettings, diversions });
  const entryOf = (name: keyof typeof apps) => {
    const { host, port, sitePort } = apps[name];
    const backend = { name: `${name}-port-${PORT}`, port, peer_port: PORT, ct: host };
    const record = {
      repo_url: `covey://apps/${name}`,
      branch: 'covey-up',
      master: 'n1',
      ip: node.address,
      domains: [HOST],
      caddyfile: `http://${HOST}, https://${HOST} {\n\treverse_proxy ${name}.web-1:${sitePort}\n}`,
      haproxy: { [backend.name]: { frontend: { mode: 'tcp', bind: [`*:${PORT}`] }, backends: [backend] } },
      deploy_id: name,
      ...(name === 'store' && { previous_deploy_id: 'shop', former_names: [{ name: 'shop', until: 1 }] }),
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: name === 'shop' ? 1 : 3 };
  };
  const apply = async (names: (keyof typeof apps)[], hold?: HoldState) => {
    const value = hold && formatHold({ node: 'n1', from: 'n1', operation: 'store', state: hold });
    const view = viewOf({
      apps: names.map(entryOf),
      maintenance: [],
      members: [{ name: 'n1', address: node.address }],
      holds: value ? [{ key: 'covey/hold/shop', value, modifyIndex: hold === 'held' ? 2 : 3 }] : [],
    });
    expect(await applier.apply(withHoldsOfRenamedApps(view), AbortSignal.timeout(60_000))).toEqual([]);
  };
  const visit = () =>
    Promise.all(SCHEMES.map((scheme) => visitAt(node.address, scheme, HOST, { timeoutMs: 60_000 })));
  const served = SCHEMES.map(() => ({ status: 200, body: expect.stringContaining('"by":"renamed"') }));

  await apply(['shop']);
  await expect
    .poll(() => visit().catch(String), { timeout: 30_000 })
    .toMatchObject([{ status: 200 }, { status: 200 }]);
  await apply(['shop'], 'held');
  for (const app of Object.values(apps)) await app.stop();
  await apps.store.start('renamed');
  const wire = await openWire(await node.port(PORT));
  onTestFinished(() => wire.close());
  const held = Promise.all([visit(), wire.exchange('hi\n', 'renamed: hi\n')]);
  await expect.poll(() => register.mock.calls.length, { timeout: 15_000 }).toBe(SCHEMES.length);

  // The new record may arrive before the destroyed marker and the end of the hold.
  await apply(['shop', 'store'], 'held');
  await apply(['store'], 'open');
  expect((await held)[0]).toMatchObject(served);
  await apply(['store']);
  expect(await visit()).toMatchObject(served);
  expect((await readdir(node.run)).filter((name) => /^(hold|aside|stay)-/.test(name))).toEqual([]);
}, 180_000);
