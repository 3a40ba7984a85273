import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createCaddy } from '../../../src/proxy/caddy/caddy.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
let node: Node;
beforeAll(async () => {
  node = await startNode();
  const members = [{ name: 'n1', address: '192.0.2.7' }];
  const config = renderHaproxy({ node: 'n1', members, apps: [] });
  await node.haproxy.apply({ config, map: new Map([['a.example.com', 'node-n1']]) }, signal);
});
afterAll(() => node.dispose());

const caddyConfig = (...directives: string[]) => {
  const caddyfile = `http://a.example.com, https://a.example.com {\n\t${directives.join('\n\t')}\n}`;
  const app = { name: 'foo', master: 'n1', caddyfile, maintenance: false };
  return renderCaddy({ node: 'n1', apps: [app], settings: { internalCa: true } });
};
const body = async () => (await node.visit('a.example.com')).body;

describe('caddy.load', () => {
  it('serves each new version of a site', async () => {
    for (const version of ['one', 'two']) {
      await node.caddy.load(caddyConfig(`respond "${version}"`), signal);
      expect(await body()).toBe(version);
    }
  });

  it('accepts many configurations in a row, with rejected ones in between', async () => {
    for (let i = 0; i < 40; i++) {
      await node.caddy.load(caddyConfig(`respond "number ${i}"`), signal);
      const rejected = node.caddy.load(caddyConfig(`respond "number ${i}"`, 'no_such_directive'), signal);
      await expect(rejected).rejects.toMatchObject({ code: 'invalid' });
    }
    expect(await body()).toBe('number 39');
  });

  it("does not wait for Caddy's garbage collection after the previous load", async () => {
    const startedAt = performance.now();
    for (let i = 0; i < 8; i++) await node.caddy.load(caddyConfig(`respond "quiet ${i}"`), signal);
    // Each load takes about 0.1 s. It took 3 s when the load waited for the previous socket.
    expect(performance.now() - startedAt).toBeLessThan(10_000);
    expect(await body()).toBe('quiet 7');
  });

  it('serves HTTPS with a certificate from the internal CA', async () => {
    await node.caddy.load(caddyConfig('respond "secret"'), signal);
    const open = await node.open('a.example.com');
    expect(await open.get()).toBe('secret');
    open.close();
  });

  it.each([
    ['an unknown directive', 'no_such_directive', /no_such_directive/],
    [
      'an invalid argument',
      'respond "x" {\n\t\tclose yes please\n\t}',
      /respond.*unrecognized subdirective 'yes'/,
    ],
    [
      'a configuration that fails only during provisioning',
      'tls /nowhere.pem /nowhere.key',
      /open \/nowhere\.pem: no such file/,
    ],
  ])(
    'rejects %s with the cause, and continues to serve the previous configuration',
    async (_, directive, message) => {
      await node.caddy.load(caddyConfig('respond "before"'), signal);
      await expect(node.caddy.load(caddyConfig(directive), signal)).rejects.toMatchObject({
        code: 'invalid',
        message: expect.stringMatching(message),
      });
      expect(await body()).toBe('before');
    },
  );
});

describe('caddy.validate', () => {
  it('accepts a valid configuration without activating it', async () => {
    await node.caddy.load(caddyConfig('respond "live"'), signal);
    await node.caddy.validate(caddyConfig('respond "only looked at"'), signal);
    expect(await body()).toBe('live');
  });

  it('rejects an invalid configuration with the cause', async () => {
    await expect(node.caddy.validate(caddyConfig('no_such_directive'), signal)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringMatching(
        /^Caddy rejected the configuration: (Error: )?[^{}]*no_such_directive[^{}]*$/,
      ),
    });
  });

  it('detects errors that appear only when Caddy provisions its modules', async () => {
    await expect(
      node.caddy.validate(caddyConfig('tls /nowhere.pem /nowhere.key'), signal),
    ).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining('/nowhere.pem'),
    });
  });
});

it('Caddy restarts with its last configuration after it was killed', async () => {
  await node.caddy.load(caddyConfig('respond "remembered"'), signal);
  // Caddy saves its startup configuration only after the previous servers have shut down.
  await node.caddy.idle();
  await node.kill('caddy');
  await expect(node.caddy.load(caddyConfig('respond "lost"'), signal)).rejects.toMatchObject({
    code: 'unavailable',
  });
  await node.start('caddy');
  expect(await body()).toBe('remembered');
});

it('load names the admin socket in the error if Caddy is unreachable', async () => {
  const paths = { admin: '/nowhere/caddy.sock', http: '/nowhere/http.sock', https: '/nowhere/https.sock' };
  const caddy = createCaddy({
    paths: { ...paths, links: paths },
    exec: async () => ({ exitCode: 0, stdout: '', stderr: '' }),
  });
  await expect(caddy.load('', signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('/nowhere/caddy.sock'),
  });
});
