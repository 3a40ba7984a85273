import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { visitAt } from './direct-client.ts';
import { HOST, type HoldNodes, names, startHoldNodes } from './hold-nodes.ts';
import { readStatistic } from './statistics.ts';

const SAME_NODE = { node: 'n1', from: 'n1' } as const;
const SCHEMES = ['http', 'https'] as const;

let held: HoldNodes;
beforeAll(async () => {
  held = await startHoldNodes({ tcp: 2222 });
});
afterAll(() => held?.dispose());

/** Loads a node's configuration with the names of covey 0.3.0. Returns a function that upgrades it. */
async function loadFormerNames(name: (typeof names)[number]): Promise<() => Promise<void>> {
  const { haproxy, haproxyConfig } = held.nodes[name];
  const config = (await readFile(haproxyConfig, 'utf8')).replace(/^ +description covey-\w+\n/m, '');
  const lines = (await readFile(join(haproxyConfig, '../domains.map'), 'utf8')).matchAll(
    /^([^#\s]+) (\S+)$/gm,
  );
  const map = new Map([...lines].map(([, host = '', backend = '']) => [host, backend]));
  const former = config.replace(/^(frontend (?!https?-in$).+)-in$/gm, '$1');
  expect(former).toMatch(/^frontend wait-http$/m);
  await haproxy.apply({ config: former, map }, AbortSignal.timeout(30_000));
  return () => haproxy.apply({ config, map }, AbortSignal.timeout(30_000));
}

const visitAll = () =>
  names.flatMap((name) =>
    SCHEMES.map((scheme) => visitAt(held.nodes[name].address, scheme, HOST, { timeoutMs: 60_000 })),
  );

async function expectHeld(countPerScheme: number): Promise<void> {
  for (const scheme of SCHEMES) {
    const count = () => readStatistic(held.nodes.n1, `hold-${holdId('held')}-${scheme},BACKEND`, 'scur');
    await expect.poll(count, { timeout: 15_000 }).toBe(countPerScheme);
  }
}

it('requests that were held under the frontend names of 0.3.0 are served after the reload that renames them', async () => {
  await held.serving();
  await held.hold(SAME_NODE, 'held');
  await held.apps.n1.stop();
  const upgrades = await Promise.all(names.map(loadFormerNames));
  const before = visitAll();
  await expectHeld(names.length);
  for (const upgrade of upgrades) await upgrade();
  const after = visitAll();
  await expectHeld(names.length);
  await held.apps.n1.start('second');
  held.change('header_down X-Release 2');
  await held.hold(SAME_NODE, 'open', names, 'n1');
  for (const { status, headers } of await Promise.all([...before, ...after]))
    expect([status, headers['x-release']]).toEqual([200, '2']);
});
