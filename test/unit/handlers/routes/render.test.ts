import { expect, it } from 'vitest';
import { nodeRenderHandler, renderHandler } from '../../../../src/handlers/routes/render.ts';
import type { ProxyFiles } from '../../../../src/proxy/texts.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'ops', role: 'operator' as const } };
const request = { app: '', node: '', diff: false };
const texts = (overrides: Partial<ProxyFiles> = {}): ProxyFiles => ({
  'haproxy.cfg': 'global\n',
  'domains.map': 'a node-n1\n',
  Caddyfile: 'a {\n}\n',
  ...overrides,
});

/**
 * Returns the handler for a cluster with these records. Its reply names the node that was called.
 */
function cluster(records: Record<string, string>) {
  const entries = Object.entries(records).map(([name, value]) => ({
    key: `app/${name}`,
    value,
    modifyIndex: 1,
  }));
  const deps = {
    node: 'here',
    kv: { list: async () => entries },
    peer: fakePeers({
      Render: async (node: string) => ({ node }),
    }),
  };
  return renderHandler(fakeContext(deps));
}
const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n2' });

it("forwards to the requested node, else to the app's master, else to this node", async () => {
  const handler = cluster({ shop: record, bad: '{' });
  expect(await handler(request, call)).toEqual({ node: 'here' });
  expect(await handler({ ...request, app: 'shop' }, call)).toEqual({ node: 'n2' });
  expect(await handler({ ...request, app: 'shop', node: 'n3' }, call)).toEqual({ node: 'n3' });
  expect(await handler({ ...request, app: 'bad', node: 'n3' }, call)).toEqual({ node: 'n3' });
  expect(await handler({ ...request, app: 'swarm/shop' }, call)).toEqual({ node: 'here' });
  expect(await handler({ ...request, app: 'swarm/shop', node: 'n3' }, call)).toEqual({ node: 'n3' });
  await expect(handler({ ...request, app: 'none' }, call)).rejects.toMatchObject({ code: 'not-found' });
  await expect(handler({ ...request, app: 'bad' }, call)).rejects.toMatchObject({ code: 'invalid' });
});

it('returns all files, or with --diff only those that differ', async () => {
  const inspectedApps: (string | undefined)[] = [];
  const handler = nodeRenderHandler({
    node: 'n1',
    show: async (app) => {
      inspectedApps.push(app);
      return { desired: texts({ Caddyfile: 'b {\n}\n' }), live: texts(), refused: [] };
    },
  });
  expect(await handler(request, call)).toMatchObject({
    node: 'n1',
    differs: false,
    files: [{ name: 'haproxy.cfg' }, { name: 'domains.map' }, { name: 'Caddyfile', text: 'b {\n}\n' }],
  });
  expect(await handler({ ...request, app: 'shop', diff: true }, call)).toMatchObject({
    differs: true,
    files: [{ name: 'Caddyfile', text: expect.stringContaining('\n-a {\n+b {\n') }],
  });
  expect(inspectedApps).toEqual([undefined, 'shop']);
});

it('reports a difference only if a file differs or a part is in quarantine', async () => {
  const refused: { app: string; part: 'record'; error: string }[] = [];
  const handler = nodeRenderHandler({
    node: 'n1',
    show: async () => ({ desired: texts(), live: texts(), refused }),
  });
  expect(await handler({ ...request, diff: true }, call)).toEqual({
    node: 'n1',
    files: [],
    differs: false,
    refused: [],
  });
  refused.push({ app: 'shop', part: 'record', error: 'no JSON' });
  expect(await handler({ ...request, diff: true }, call)).toMatchObject({
    differs: true,
    refused,
    files: [],
  });
});
