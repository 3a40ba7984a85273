import { expect, it } from 'vitest';
import { type CaddyfileSections, createCaddyfileAdapter } from '../../../src/proxy/caddy/adapter.ts';
import type { CaddyConfig } from '../../../src/proxy/caddy/config-schema.ts';

/**
 * Creates an adapter on a fake Caddy whose Caddyfiles have one host per line. It rejects the words
 * in `rejected`.
 */
function setUp() {
  const rejected = new Set<string>();
  const read: string[] = [];
  const { adapt, forget } = createCaddyfileAdapter(async (text): Promise<CaddyConfig> => {
    const words = text.split(/\s+/);
    const wrong = words.find((word) => rejected.has(word));
    read.push(words.join(' '));
    if (wrong !== undefined) throw new Error(`no ${wrong}`);
    const listen = ['unix//run/covey/caddy-http.sock'];
    const sites = words.slice(1).map((host) => ({ match: [{ host: [host] }], handle: [], terminal: true }));
    return { apps: { http: { servers: { srv0: { listen, routes: [...sites, { handle: [] }] } } } } };
  });
  const hosts = async (...apps: string[]) => {
    read.length = 0;
    const sections: CaddyfileSections = ['common', ...apps];
    const { routes = [] } = (await adapt(sections)).apps?.http?.servers.srv0 ?? {};
    return JSON.stringify(routes).match(/\w+\.test/g) ?? [];
  };
  return { hosts, read, rejected, forget };
}

it('adapts only the old and the new section of a changed app', async () => {
  const { hosts, read } = setUp();
  expect(await hosts('a.test', 'b.test')).toEqual(['a.test', 'b.test']);
  expect(await hosts('a.test', 'c.test')).toEqual(['c.test', 'a.test']);
  expect(read).toEqual(['common b.test', 'common c.test']);
});

it('adapts the full file if an app uses the host of another app', async () => {
  const { hosts, read } = setUp();
  await hosts('a.test', 'b.test');
  expect(await hosts('a.test', 'b.test', 'c.test a.test')).toHaveLength(4);
  expect(read.at(-1)).toBe('common a.test b.test c.test a.test');
});

it('adapts the full file if the old section of an app can no longer be adapted', async () => {
  const { hosts, rejected } = setUp();
  await hosts('a.test', 'b.test');
  rejected.add('b.test');
  expect(await hosts('a.test', 'c.test')).toEqual(['a.test', 'c.test']);
});

it('adapts the full file if nothing changed, and after forget()', async () => {
  const { hosts, read, forget } = setUp();
  await hosts('a.test');
  await hosts('a.test');
  expect(read).toEqual(['common a.test']);
  forget();
  await hosts('a.test', 'b.test');
  expect(read[0]).toBe('common a.test b.test');
});

it('throws the error for the full file if a section is invalid, and keeps the previous result', async () => {
  const { hosts, read, rejected } = setUp();
  await hosts('a.test');
  rejected.add('b.test');
  await expect(hosts('a.test', 'b.test')).rejects.toThrow('no b.test');
  expect(read.at(-1)).toBe('common a.test b.test');
  expect(await hosts('a.test', 'c.test')).toEqual(['c.test', 'a.test']);
});
