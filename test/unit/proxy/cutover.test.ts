import { describe, expect, it } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { joinCaddyfile } from '../../../src/proxy/caddy/adapter.ts';
import type { GoodParts } from '../../../src/proxy/good-parts.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';

const signal = new AbortController().signal;

const site = (body: string) => `http://a.example.com {\n\trespond ${body}\n}`;

/**
 * Simulates a node with app `a` in a cutover and a second app `b`. Its proxies reject any
 * configuration that contains a string from `refused`.
 */
function atCutover() {
  let good: GoodParts = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
  let older = good;
  const live = { caddyfile: '', haproxy: '', map: new Map() as ReadonlyMap<string, string> };
  const refused = new Set<string>();
  const calls: string[] = [];
  let diverted: string[] = [];
  const changed: string[] = [];
  const validate = async (text: string) => {
    const word = [...refused].find((each) => text.includes(each));
    if (word) throw new CoveyError('invalid', `no ${word}`);
  };
  const newApplier = () =>
    createApplier({
      node: 'n1',
      settings: { internalCa: true },
      caddy: {
        validate,
        load: async (caddyfile) => {
          const text = joinCaddyfile(caddyfile);
          await validate(text);
          live.caddyfile = text;
          calls.push('caddy');
        },
        idle: async () => void calls.push('idle'),
      },
      haproxy: {
        validate,
        apply: async ({ config, map }) => {
          if (live.haproxy !== config) calls.push('haproxy');
          live.haproxy = config;
          live.map = map;
        },
      },
      diversions: {
        divertedIds: async () => new Set(diverted.map((each) => holdId(each.replace(' passes', '')))),
        set: async (apps, other = []) => {
          const names = apps.map(({ name, waits }) => (waits ? name : `${name} passes`));
          if (names.join() !== diverted.join()) calls.push(names.length > 0 ? 'aside' : 'on');
          diverted = names;
          changed.push(...other.filter((name) => name === 'a'));
        },
        clear: async () => undefined,
      },
      goodParts: {
        load: async () => good,
        save: async (parts) => {
          older = good;
          good = structuredClone(parts);
        },
      },
    });
  let applier = newApplier();
  let index = 1;
  const entry = (name: string, caddyfile: string, master: string, more: object = {}) => ({
    key: `app/${name}`,
    value: JSON.stringify({
      repo_url: `https://h/${name}`,
      branch: 'm',
      master,
      ip: '192.0.2.1',
      domains: [`${name}.example.com`],
      caddyfile,
      ...more,
    }),
    modifyIndex: index,
  });
  return {
    live,
    refused,
    calls,
    diverted: () => diverted,
    /** Gets an entry each time that the site of `a` is reported as changed. */
    changed,
    restart: () => {
      applier = newApplier();
    },
    /** Restarts the peer without its last save, which a real peer writes with a delay. */
    kill: () => {
      good = older;
      applier = newApplier();
    },
    /** Applies a view with this record and hold for `a`, and returns the quarantines. */
    apply: async (
      caddyfile: string,
      state?: HoldState,
      {
        node = 'n1',
        from = 'n1',
        master = 'n1',
        haproxy,
        maintenance = false,
      }: { node?: string; from?: string; master?: string; haproxy?: object; maintenance?: boolean } = {},
    ) => {
      index += 1;
      const value = state && formatHold({ node, from, operation: 'r', state });
      const view = viewOf({
        apps: [
          entry('a', caddyfile, master, haproxy && { haproxy }),
          entry('b', `http://b.example.com {\n\trespond b${index}\n}`, 'n1'),
        ],
        maintenance: maintenance ? ['maintenance/a'] : [],
        members: ['n1', 'n2', 'n3'].map((name, at) => ({ name, address: `192.0.2.${at + 1}` })),
        holds: value ? [{ key: 'covey/hold/a', value, modifyIndex: index }] : [],
      });
      const found = await applier.apply(view, signal);
      expect(live.caddyfile).toContain(`respond b${index}`);
      return found.map(({ app, part, error }) => `${app} ${part}: ${error}`);
    },
  };
}

it('updates HAProxy before diverting requests, and releases them without an HAProxy reload', async () => {
  const { apply, calls, live, diverted, changed } = atCutover();
  await apply(site('old'));
  calls.length = 0;
  expect(await apply(site('old'), 'held')).toEqual([]);
  expect(calls).toEqual(['caddy', 'haproxy', 'aside']);
  expect(diverted()).toEqual(['a']);
  expect(live.caddyfile).toContain('respond old');
  expect(changed).toEqual([]);
  expect(await apply(site('new'), 'open')).toEqual([]);
  expect(changed).toEqual(['a']);
  // HAProxy is not involved, because its reloads are rate-limited and would delay the release.
  expect(calls.slice(3)).toEqual(['caddy', 'on']);
  expect(live.haproxy).toMatch(/^frontend hold-/m);
  expect(await apply(site('new'))).toEqual([]);
  expect(live.haproxy).not.toMatch(/^frontend (hold|pass)-/m);
});

it('releases held requests in the same site if only its health checks differed during the hold', async () => {
  const { apply, changed, live, calls } = atCutover();
  const checked = 'http://a.example.com {\n\treverse_proxy web:80 {\n\t\thealth_uri /\n\t}\n}';
  await apply(checked);
  expect(live.caddyfile).toContain('health_uri');
  await apply(checked, 'held');
  expect(live.caddyfile).not.toContain('health_uri');
  calls.length = 0;
  await apply(checked, 'open');
  // The requests do not wait for Caddy to load the site of `b`, which changes on every apply.
  expect(calls).toEqual(['on', 'caddy']);
  expect(live.caddyfile).toContain('health_uri');
  expect(changed).toEqual([]);
});

it("on a move, the old master diverts requests until its site and Caddy's old servers are gone", async () => {
  const { apply, calls, diverted, live } = atCutover();
  const move = { node: 'n2', from: 'n1' };
  await apply(site('old'));
  expect(await apply(site('old'), 'preparing', move)).toEqual([]);
  expect(live.haproxy).toContain('server node 192.0.2.2:1080 send-proxy-v2');
  expect(diverted()).toEqual([]);
  calls.length = 0;
  expect(await apply(site('old'), 'held', move)).toEqual([]);
  // The route to the other node already exists.
  expect(calls).toEqual(['caddy', 'aside']);
  expect(await apply(site('old'), 'open', { ...move, master: 'n2' })).toEqual([]);
  expect(diverted()).toEqual(['a passes']);
  calls.length = 0;
  expect(await apply(site('old'), undefined, { master: 'n2' })).toEqual([]);
  expect(live.map.get('a.example.com')).toBe('node-n2');
  expect(calls).toEqual(['caddy', 'idle', 'on', 'haproxy']);
  expect(live.caddyfile).not.toContain('respond old');
});

it('keeps holding requests if the peer is killed before it has stored the hold', async () => {
  const { apply, calls, diverted, kill } = atCutover();
  await apply(site('old'));
  await apply(site('old'), 'held');
  kill();
  calls.length = 0;
  expect(await apply(site('old'), 'held')).toEqual([]);
  expect(calls).toEqual(['caddy']);
  expect(diverted()).toEqual(['a']);
  kill();
  expect(await apply(site('old'))).toEqual([]);
  expect(diverted()).toEqual([]);
});

it('holds no requests in maintenance', async () => {
  const { apply, diverted } = atCutover();
  await apply(site('old'));
  await apply(site('old'), 'held', { maintenance: true });
  expect(diverted()).toEqual([]);
});

it('keeps an app unchanged and updates the others if HAProxy rejects its hold', async () => {
  const { apply, refused, live, diverted } = atCutover();
  await apply(site('old'));
  refused.add('frontend hold-');
  expect(await apply(site('old'), 'held')).toEqual(['a haproxy: no frontend hold-']);
  expect(live.caddyfile).toContain('respond old');
  expect(diverted()).toEqual([]);
  expect(await apply(site('old'), 'returned')).toEqual(['a haproxy: no frontend hold-']);
  expect(live.caddyfile).toContain('respond old');
  expect(await apply(site('old'))).toEqual([]);
});

for (const isRestarted of [false, true]) {
  it(`serves the previous site if Caddy rejects the new one after a cutover${isRestarted ? ', even after a peer restart' : ''}`, async () => {
    const { apply, refused, live, diverted, restart } = atCutover();
    await apply(site('old'));
    await apply(site('old'), 'held');
    expect(diverted()).toEqual(['a']);
    if (isRestarted) restart();
    refused.add('respond new');
    expect(await apply(site('new'), 'open')).toEqual(['a caddy: no respond new']);
    expect(live.caddyfile).toContain('respond old');
    expect(diverted()).toEqual([]);
    expect(await apply(site('new'))).toEqual(['a caddy: no respond new']);
    expect(live.caddyfile).toContain('respond old');
  });
}

it('serves the prepared site on the new master if Caddy rejects the new one after a move', async () => {
  const { apply, refused, live, diverted, calls } = atCutover();
  await apply(site('old'), undefined, { master: 'n2' });
  const move = { node: 'n1', from: 'n2' };
  calls.length = 0;
  expect(await apply(site('old'), 'preparing', { ...move, master: 'n2' })).toEqual([]);
  // Requests are diverted before HAProxy routes any to this node.
  expect(calls).toEqual(['caddy', 'aside', 'haproxy']);
  expect(live.map.get('a.example.com')).toBe('node-n1');
  refused.add('respond new');
  expect(await apply(site('new'), 'open', { ...move, master: 'n1' })).toEqual(['a caddy: no respond new']);
  expect(live.caddyfile).toContain('respond old');
  expect(diverted()).toEqual([]);
});

it("routes the domains to the new master even if HAProxy rejects the app's new ports", async () => {
  const { apply, refused, live } = atCutover();
  const port = (bind: string) => ({
    ssh: { frontend: { mode: 'tcp', bind: [bind] }, backends: [{ port: 22, peer_port: 2223, ct: 'x' }] },
  });
  const old = { haproxy: port('*:2222'), master: 'n2' };
  await apply(site('old'), undefined, old);
  const move = { node: 'n3', from: 'n2' };
  expect(await apply(site('old'), 'held', { ...move, ...old })).toEqual([]);
  expect(live.map.get('a.example.com')).toBe('node-n3');
  refused.add('*:3333');
  const next = { haproxy: port('*:3333'), master: 'n3' };
  for (const state of ['open', undefined] as const) {
    expect(await apply(site('new'), state, { ...move, ...next })).toEqual(['a haproxy: no *:3333']);
    expect(live.map.get('a.example.com')).toBe('node-n3');
    expect(live.haproxy).toContain('bind *:2222');
  }
});

it("removes the hold frontends after the hold even if HAProxy rejects the app's new ports", async () => {
  const { apply, refused, live } = atCutover();
  await apply(site('old'));
  expect(await apply(site('old'), 'held')).toEqual([]);
  refused.add('*:3333');
  const frontend = { mode: 'tcp', bind: ['*:3333'] };
  const haproxy = { ssh: { frontend, backends: [{ port: 22, peer_port: 2223, ct: 'x' }] } };
  expect(await apply(site('new'), 'open', { haproxy })).toEqual(['a haproxy: no *:3333']);
  expect(live.caddyfile).toContain('respond new');
  expect(live.haproxy).toMatch(/^frontend hold-/m);
  expect(await apply(site('new'), undefined, { haproxy })).toEqual(['a haproxy: no *:3333']);
  expect(live.haproxy).not.toMatch(/^frontend hold-/m);
});

describe('the ports of an app during a cutover', () => {
  const frontend = { mode: 'tcp', bind: ['*:2222'] };
  const port = (ct: string) => ({
    haproxy: { ssh: { frontend, backends: [{ port: 22, peer_port: 2223, ct }] } },
  });

  it('are closed by one reload and then reopened, even if the app has no site', async () => {
    const { apply, calls, live } = atCutover();
    await apply('', undefined, port('x'));
    const before = live.haproxy;
    calls.length = 0;
    expect(await apply('', 'held', port('x'))).toEqual([]);
    expect(calls).toEqual(['caddy', 'haproxy', 'aside']);
    expect(live.haproxy).toMatch(/ {4}server n1 127\.\S+:7756 send-proxy-v2\n/);
    expect(live.haproxy).not.toContain('x:22');
    expect(await apply('', 'open', port('x'))).toEqual([]);
    expect(live.haproxy.match(/x:22\n/g)).toHaveLength(2);
    expect(live.haproxy).toMatch(/^frontend exit-[0-9a-f]+-port-in$/m);
    expect(await apply('', undefined, port('x'))).toEqual([]);
    expect(live.haproxy).toBe(before);
  });

  for (const isRestarted of [false, true]) {
    it(`accept connections again if HAProxy rejects the release configuration${isRestarted ? ', even after a peer restart' : ''}`, async () => {
      const { apply, refused, live, restart } = atCutover();
      await apply(site('old'), undefined, port('x'));
      await apply(site('old'), 'held', port('x'));
      if (isRestarted) restart();
      refused.add('-port\n');
      for (const state of ['open', undefined] as const) {
        const found = await apply(site('old'), state, port('x'));
        expect(found).toEqual(state ? ['a haproxy: no -port\n'] : []);
        expect(live.haproxy).toContain('server n1 x:22\n');
      }
    });
  }

  it("stay closed during the hold if HAProxy rejects the app's newest ports", async () => {
    const { apply, refused, live } = atCutover();
    await apply('', undefined, port('x'));
    await apply('', 'held', port('x'));
    const wrong = {
      haproxy: {
        ssh: { frontend: { ...frontend, bind: ['*:2222', '*:9'] }, backends: port('x').haproxy.ssh.backends },
      },
    };
    refused.add('bind *:9');
    expect(await apply('', 'held', wrong)).toEqual(['a haproxy: no bind *:9']);
    expect(live.haproxy).toMatch(/ {4}server n1 127\.\S+:7756 send-proxy-v2\n/);
  });
});
