import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createLogger } from '../../../src/lib/logger.ts';
import { type Applier, createApplier } from '../../../src/proxy/applier.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import { mutatedApp } from '../../support/mutations.ts';
import { apps, host, viewOfRecords } from '../../support/records.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
let node: Node;
let state: string;
let applier: Applier;
beforeAll(async () => {
  node = await startNode();
  state = await mkdtemp(join(tmpdir(), 'covey-isolation-'));
  applier = createApplier({
    node: 'n1',
    caddy: node.caddy,
    haproxy: node.haproxy,
    settings: { internalCa: true },
    goodParts: createGoodPartsStore(state, createLogger({ level: 'silent' })),
  });
});
afterAll(async () => {
  await node.dispose();
  await rm(state, { recursive: true, force: true });
});

const short = (app: string) => app.split('_', 1)[0] ?? '';

/** Returns every route in Caddy's live configuration that matches the app's host. */
async function routes(app: string): Promise<string[]> {
  const config = JSON.stringify(await node.caddyConfig());
  const found: string[] = [];
  JSON.parse(config, (_, value: unknown) => {
    const match = (value as { match?: { host?: string[] }[] } | null)?.match;
    if (Array.isArray(match) && match.some((each) => each.host?.includes(host(short(app)))))
      found.push(JSON.stringify(value));
    return value;
  });
  return found.sort();
}

/**
 * Returns everything observable about a served app: its response, its routes in Caddy, and its
 * sections and rules in HAProxy's configuration file.
 */
async function observeApp(app: string) {
  const name = short(app);
  const text = await readFile(node.haproxyConfig, 'utf8');
  return {
    response:
      name === 'gamma'
        ? (await node.visit(host(name), '/old')).headers.location
        : (await node.visit(host(name))).body,
    routes: await routes(app),
    sections: text.split(/^(?=\S)/m).filter((section) => section.split('\n', 1)[0]?.endsWith(`-${name}`)),
    rules: text
      .split('\n')
      .filter((line) => line.startsWith('    use_backend') && line.includes(`-${name} `)),
  };
}

/** Returns a swarm key's entries in HAProxy's configuration file and map. */
async function observeSwarmKey(name: string) {
  const text = await readFile(node.haproxyConfig, 'utf8');
  const map = await node.runtime('show map /var/lib/covey/haproxy/domains.map', signal);
  return {
    leads: map.split('\n').flatMap((line) => (line.includes(host(name)) ? [line.split(' ').at(-1)] : [])),
    sections: text.split(/^(?=\S)/m).filter((section) => section.split('\n', 1)[0]?.endsWith(`-${name}`)),
    rules: text.split('\n').filter((line) => line.includes(`http-swarm-rule-${name} `)),
  };
}

it("an arbitrary change to one app's record does not affect the live configuration of other apps", async () => {
  const others = [...apps.keys()].filter((app) => apps.get(app)?.master === 'n1');
  expect(await applier.apply(viewOfRecords(apps), signal)).toEqual([]);
  const before = new Map<string, Awaited<ReturnType<typeof observeApp>>>();
  for (const app of others) before.set(app, await observeApp(app));
  const alone = await observeSwarmKey('alone');
  expect(alone).toMatchObject({ sections: { length: 3 }, rules: { length: 1 } });
  expect(before.get('alpha_master.11111')).toMatchObject({ response: 'alpha', sections: { length: 3 } });

  for (const { app, record, maintenance } of await fc.sample(mutatedApp, { numRuns: 30, seed: 1 })) {
    const label = JSON.stringify({ app, record, maintenance });
    const quarantined = await applier.apply(
      viewOfRecords(new Map(apps).set(app, record), maintenance ? [app] : []),
      signal,
    );
    expect(
      quarantined.filter(
        (each) => each.app !== app && !(each.app === 'swarm/wanted' && each.part === 'swarm'),
      ),
      label,
    ).toEqual([]);
    for (const other of others.filter((each) => each !== app)) {
      const [expected, actual] = [before.get(other), await observeApp(other)];
      // The mutated app may add a route for a path on the same host, which is a separate address.
      expect(actual, label).toEqual({ ...expected, routes: expect.arrayContaining(expected?.routes ?? []) });
    }
    expect(await observeSwarmKey('alone'), label).toEqual(alone);
    expect(await applier.apply(viewOfRecords(apps), signal), label).toEqual([]);
  }
  for (const app of others) expect(await observeApp(app)).toEqual(before.get(app));
  expect(await observeSwarmKey('alone')).toEqual(alone);
}, 120_000);
