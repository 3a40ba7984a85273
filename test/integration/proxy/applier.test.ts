import { expect, it } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import { host } from '../../support/records.ts';
import {
  applier,
  apply,
  broken,
  maintenance,
  node,
  put,
  record,
  records,
  signal,
  siteBody,
  useApplier,
  view,
} from './applier-fixture.ts';

useApplier();

it("continues to serve a broken app's last valid section, and updates all other apps", async () => {
  put('good', 'good 1');
  put('bad', 'bad 1');
  expect(await apply()).toEqual([]);
  expect([await siteBody('good'), await siteBody('bad')]).toEqual(['good 1', 'bad 1']);

  put('good', 'good 2');
  put('bad', '', broken('bad'));
  put('newer', 'newer 1');
  expect(await apply()).toEqual([{ who: 'bad caddy', error: expect.stringContaining('no_such_directive') }]);
  expect([await siteBody('good'), await siteBody('bad'), await siteBody('newer')]).toEqual([
    'good 2',
    'bad 1',
    'newer 1',
  ]);

  put('bad', 'bad 2');
  expect(await apply()).toEqual([]);
  expect(await siteBody('bad')).toBe('bad 2');

  records.delete('bad');
  expect(await apply()).toEqual([]);
  expect((await node.visit(host('bad'))).status).toBe(503);
  expect(await siteBody('good')).toBe('good 2');
});

it('quarantines a new app that Caddy or HAProxy rejects, and serves the others', async () => {
  put('good', 'good 1');
  put('bad', '', broken('bad'));
  const frontend = { mode: 'tcp', bind: ['*:2222'], options: ['no-such-option'] };
  const haproxy = { git: { frontend, backends: [{ port: 22, peer_port: 2223, ct: 'worse-git-1' }] } };
  put('worse', 'worse 1', { haproxy });
  // Caddy can adapt this site, but fails to provision it.
  const site = `https://${host('keyless')} {\n\ttls /nowhere.pem /nowhere.key\n\trespond "x"\n}`;
  put('keyless', '', { caddyfile: site });
  const quarantined = await apply();
  expect(quarantined).toEqual([
    { who: 'bad caddy', error: expect.stringContaining('no_such_directive') },
    { who: 'keyless caddy', error: expect.stringContaining('open /nowhere.pem: no such file') },
    { who: 'worse haproxy', error: expect.stringContaining('no-such-option') },
  ]);
  expect(await siteBody('good')).toBe('good 1');
});

it('serves the maintenance page for every path and method until maintenance ends, without reloading HAProxy', async () => {
  put('foo', 'at work');
  put('bar', 'too');
  await apply();
  const worker = await node.info('Pid');
  maintenance.add('foo');
  expect(await apply()).toEqual([]);
  for (const [path, method] of [
    ['/', 'GET'],
    ['/any/path.css', 'GET'],
    ['/form', 'POST'],
  ] as const) {
    const { status, headers, body } = await node.visit(host('foo'), path, method);
    expect([status, headers['retry-after']]).toEqual([503, '60']);
    expect(body).toMatch(/<html/i);
  }
  expect(await siteBody('bar')).toBe('too');
  const open = await node.open(host('foo'));
  expect(await open.get()).toMatch(/<html/i);
  open.close();

  maintenance.delete('foo');
  await apply();
  expect(await siteBody('foo')).toBe('at work');
  // Neither entering nor leaving maintenance mode has reloaded HAProxy.
  expect(await node.info('Pid')).toBe(worker);
});

it("removes an app's HAPROXY sections during maintenance, including those in built-in frontends, and restores them", async () => {
  // These backends point back to HAProxy, which responds with the app's site.
  const own = { ct: '127.0.0.1', port: 80, peer_port: 80 };
  const options = [`http-request set-header host ${host('foo')}`];
  const haproxy = {
    'http-in': {
      backends: [{ ...own, name: 'by-host', use_backend_option: 'if { hdr(host) extra }', options }],
    },
    'https-in': { backends: [{ ...own, name: 'by-sni', use_backend_option: 'if { req.ssl_sni extra }' }] },
    raw: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ ...own, name: 'raw' }] },
  };
  put('foo', 'at work', { haproxy });
  put('bar', 'too');
  const parts = async () => {
    const backends = await node.runtime('show backend', signal);
    const found = ['http-by-host', 'https-by-sni', 'backend-raw'].filter((name) => backends.includes(name));
    const listening = await fetch(`http://127.0.0.1:${await node.port(2222)}/`, {
      headers: { host: host('foo') },
    })
      .then(() => true)
      .catch(() => false);
    return { found, listening, rule: (await node.visit('extra')).body };
  };
  const all = { found: ['http-by-host', 'https-by-sni', 'backend-raw'], listening: true, rule: 'at work' };
  expect(await apply()).toEqual([]);
  // The old worker may close its ports a moment later.
  await expect.poll(parts, { timeout: 10_000 }).toEqual(all);

  maintenance.add('foo');
  expect(await apply()).toEqual([]);
  await expect
    .poll(parts, { timeout: 10_000 })
    .toEqual({ found: [], listening: false, rule: expect.stringContaining('503') });
  const { status, headers, body } = await node.visit(host('foo'), '/any/path');
  expect([status, headers['retry-after'], /<html/i.test(body)]).toEqual([503, '60', true]);
  expect(await siteBody('bar')).toBe('too');

  maintenance.delete('foo');
  expect(await apply()).toEqual([]);
  await expect.poll(parts, { timeout: 10_000 }).toEqual(all);
});

it('applies a manually edited record, and reports an unreadable one once while serving its last version', async () => {
  put('foo', 'first');
  put('bar', 'other');
  await apply();
  put('foo', 'edited');
  expect(await apply()).toEqual([]);
  expect(await siteBody('foo')).toBe('edited');

  records.set('foo', '{"repo_url": "https://git.example.com/foo", ');
  expect(await apply()).toEqual([{ who: 'foo record', error: expect.stringContaining('app/foo') }]);
  put('bar', 'other again');
  expect(await apply()).toEqual([{ who: 'foo record', error: expect.stringContaining('app/foo') }]);
  expect([await siteBody('foo'), await siteBody('bar')]).toEqual(['edited', 'other again']);

  put('foo', 'mended');
  expect(await apply()).toEqual([]);
  expect(await siteBody('foo')).toBe('mended');
});

it('routes to another node after an app moves there, and serves it again after it moves back', async () => {
  put('foo', 'here');
  await apply();
  put('foo', 'there', { master: 'n2', ip: '192.0.2.8' });
  expect(await apply()).toEqual([]);
  expect(await node.runtime('show map /var/lib/covey/haproxy/domains.map', signal)).toContain('node-n2');
  put('foo', 'here again');
  await apply();
  expect(await siteBody('foo')).toBe('here again');
});

it('updates routes to other nodes while Caddy is down, and fails with `unavailable` until it is back', async () => {
  put('foo', 'here');
  await apply();
  await node.kill('caddy');
  put('foo', 'there', { master: 'n2', ip: '192.0.2.8' });
  put('bar', 'here');
  await expect(apply()).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringMatching(/Caddy/),
  });
  const map = await node.runtime('show map /var/lib/covey/haproxy/domains.map', signal);
  expect(map).toMatch(/foo\.example\.com node-n2/);
  await node.start('caddy');
  expect(await apply()).toEqual([]);
  expect(await siteBody('bar')).toBe('here');
});

it('validates a record without changing the live configuration', async () => {
  put('foo', 'live');
  await apply();
  const worker = await node.info('Pid');
  const parsedRecord = (name: string, more: object) => {
    const [app] = viewOf({
      apps: [{ key: `app/${name}`, value: JSON.stringify(record(name, 'new', more)), modifyIndex: 1 }],
      maintenance: [],
      members: [],
    }).apps;
    if (!app || !('record' in app)) throw new Error(`the test's own record of ${name} is wrong`);
    return app.record;
  };
  await applier.check('foo', parsedRecord('foo', {}), view(), signal);
  await applier.check('bar', parsedRecord('bar', { master: 'n2' }), view(), signal);
  await expect(
    applier.check('foo', parsedRecord('foo', broken('foo')), view(), signal),
  ).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('no_such_directive'),
  });
  const frontend = { mode: 'tcp', bind: ['*:2222'], options: ['no-such-option'] };
  const haproxy = { git: { frontend, backends: [{ port: 22, peer_port: 2223, ct: 'foo-git-1' }] } };
  await expect(applier.check('foo', parsedRecord('foo', { haproxy }), view(), signal)).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('no-such-option'),
  });
  expect(await siteBody('foo')).toBe('live');
  expect(await node.info('Pid')).toBe(worker);
});
