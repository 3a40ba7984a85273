import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createViewBuilder, type ViewSources, viewOf } from '../../../src/cluster/view.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { joinCaddyfile } from '../../../src/proxy/caddy/adapter.ts';
import type { GoodParts } from '../../../src/proxy/good-parts.ts';

const signal = new AbortController().signal;

/** A port and a response body that the proxies reject. */
const REJECTED = { port: 2666, body: 'refused' };

function validate(text: string): void {
  if (text.includes(`:${REJECTED.port}`) || text.includes(`respond ${REJECTED.body}`))
    throw new CoveyError('invalid', 'refused');
}

/** Simulates a node. `start` creates a new peer, which loads the stored good parts. */
function node() {
  let good: GoodParts = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
  const live = { caddyfile: '', config: '', map: new Map<string, string>() as ReadonlyMap<string, string> };
  const start = () =>
    createApplier({
      node: 'n1',
      settings: { internalCa: true },
      caddy: {
        validate: async (caddyfile) => validate(caddyfile),
        load: async (caddyfile) => {
          validate(joinCaddyfile(caddyfile));
          live.caddyfile = joinCaddyfile(caddyfile);
        },
        idle: async () => undefined,
      },
      haproxy: {
        validate: async (config) => validate(config),
        apply: async (desired) => {
          Object.assign(live, desired);
        },
      },
      goodParts: {
        load: async () => good,
        save: async (parts) => {
          good = parts;
        },
      },
    });
  return { live, start };
}

const nodes = fc.constantFrom('n1', 'n2');
const rarely = <T>(one: T, others: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: fc.constant(one), weight: 1 }, { arbitrary: others, weight: 9 });
const port = rarely(REJECTED.port, fc.integer({ min: 2000, max: 2015 }));
const host = fc.integer({ min: 0, max: 7 }).map((number) => `host${number}.example.com`);

const app = fc.record({
  master: nodes,
  host,
  port,
  maintenance: fc.boolean(),
  body: rarely(REJECTED.body, fc.constantFrom('one', 'two')),
  hold: fc.option(
    fc.record({
      state: fc.constantFrom('preparing', 'held', 'returning', 'open', 'returned'),
      node: nodes,
      from: nodes,
      operation: fc.constant('o'),
    }),
  ),
});
const world = fc.record({
  apps: fc.array(fc.option(app), { minLength: 3, maxLength: 3 }),
  swarm: fc.option(fc.record({ host, port })),
});
type World = typeof world extends fc.Arbitrary<infer T> ? T : never;

const ADDRESSES = { n1: '192.0.2.7', n2: '192.0.2.8' } as Record<string, string>;
const frontend = (bind: number) => ({ mode: 'tcp', bind: [`*:${bind}`] });

function sourcesOf({ apps, swarm }: World, at: number): ViewSources {
  const existing = apps.flatMap((each, number) => (each ? [{ ...each, name: `app${number}`, number }] : []));
  // Most steps keep the same index, so that unchanged records hit the cache.
  const modifyIndex = 1 + Math.floor(at / 4);
  const entry = (key: string, value: object) => ({ key, value: JSON.stringify(value), modifyIndex });
  return {
    apps: existing.map(({ name, number, master, ...fields }) =>
      entry(`app/${name}`, {
        repo_url: `https://git.example.com/${name}`,
        branch: 'main',
        master,
        ip: ADDRESSES[master],
        domains: [fields.host],
        caddyfile: `https://${fields.host} {\n    respond ${fields.body}\n}\n`,
        haproxy: {
          [name]: {
            frontend: frontend(fields.port),
            backends: [{ port: 22, peer_port: 3000 + number, ct: name }],
          },
        },
      }),
    ),
    swarm: swarm
      ? [
          entry('swarm/s', {
            domains: [swarm.host],
            haproxy: { s: { frontend: frontend(swarm.port), backends: [{ port: 22, ct: 's' }] } },
          }),
        ]
      : [],
    holds: existing.flatMap(({ name, hold }) => (hold ? [entry(`covey/hold/${name}`, hold)] : [])),
    maintenance: existing.flatMap(({ name, maintenance }) => (maintenance ? [`maintenance/${name}`] : [])),
    members: Object.entries(ADDRESSES).map(([name, address]) => ({ name, address })),
  };
}

it('a long-running peer serves the same as one that restarts for each change, including rejected changes', async () => {
  await fc.assert(
    fc.property(fc.array(world, { minLength: 1, maxLength: 6 }), async (steps) => {
      const [one, other] = [node(), node()];
      const running = one.start();
      const view = createViewBuilder();
      for (const [at, step] of steps.entries()) {
        const sources = sourcesOf(step, at);
        const quarantined = await running.apply(view(sources), signal);
        expect(quarantined).toEqual(await other.start().apply(viewOf(sources), signal));
        expect(one.live).toEqual(other.live);
        const shown = await running.show(view(sources));
        expect(shown.live.Caddyfile).toBe(one.live.caddyfile);
        expect(shown.live['haproxy.cfg']).toBe(one.live.config);
        const hosts = step.apps.flatMap((each) => each?.host ?? []);
        if (quarantined.length > 0 || new Set(hosts).size < hosts.length) continue;
        // Without rejections or conflicts, the result must not depend on earlier steps.
        const fresh = node();
        await fresh.start().apply(viewOf(sources), signal);
        expect(one.live).toEqual(fresh.live);
        expect(shown.live).toEqual(shown.desired);
      }
    }),
    { numRuns: 100 },
  );
});
