import { expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { host } from '../../support/records.ts';
import {
  applier,
  apply,
  broken,
  node,
  put,
  restartPeer,
  siteBody,
  useApplier,
  view,
} from './applier-fixture.ts';

useApplier();

it('shows the desired and the live configuration, also after a restart of the peer', async () => {
  put('good', 'good 1');
  put('bad', 'bad 1');
  await apply();
  const unchanged = await applier.show(view());
  expect(unchanged.live).toEqual(unchanged.desired);
  expect(unchanged.live.Caddyfile).toContain('respond "bad 1"');
  expect(unchanged.live['domains.map']).toBe('bad.example.com node-n1\ngood.example.com node-n1\n');

  put('good', 'good 2');
  put('bad', '', { caddyfile: 'http://bad.example.com {\n\tbind x\n}' });
  const { desired, live, refused } = await applier.show(view());
  expect(refused).toEqual([
    { app: 'bad', part: 'caddy', error: expect.stringContaining('line 2, column 2') },
  ]);
  expect(live).toEqual(unchanged.live);
  expect(desired.Caddyfile).toBe(live.Caddyfile.replaceAll('good 1', 'good 2'));
  const worse = { caddyfile: 'http://bad.example.com {\n\tno_such_directive\n}' };
  put('bad', '', worse);
  expect(await apply()).toMatchObject([{ who: 'bad caddy' }]);
  for (const restarted of [false, true]) {
    if (restarted) restartPeer();
    const shown = await applier.show(view(), 'bad');
    expect(shown.live.Caddyfile).toContain('respond "bad 1"');
    expect(shown.desired.Caddyfile).toContain('no_such_directive');
    const full = await applier.show(view());
    expect(full.live.Caddyfile).toContain('good 2');
    expect(full.live['haproxy.cfg']).toBe(full.desired['haproxy.cfg']);
  }
});

it('applies the full configuration again after a proxy has restarted and the cache was cleared', async () => {
  put('foo', 'first');
  await apply();
  await node.kill('caddy');
  await node.start('caddy');
  applier.invalidate();
  put('foo', 'second');
  await apply();
  expect(await siteBody('foo')).toBe('second');
});

it("continues to serve a broken app's last valid section after a restart of the peer", async () => {
  put('good', 'good 1');
  put('bad', 'bad 1');
  await apply();
  put('bad', '', broken('bad'));
  await apply();
  restartPeer();
  expect(await apply()).toEqual([{ who: 'bad caddy', error: expect.stringContaining('no_such_directive') }]);
  expect([await siteBody('good'), await siteBody('bad')]).toEqual(['good 1', 'bad 1']);
});

it('leaves a port and a host with the app that already has them, also after a restart of the peer', async () => {
  const port = (name: string) => ({
    [`git-${name}`]: {
      frontend: { mode: 'tcp', bind: ['*:2222'] },
      backends: [{ port: 22, peer_port: 2222, ct: `${name}-git-1` }],
    },
  });
  put('mine', 'mine 1', { haproxy: port('mine') });
  await apply();
  const config = (await applier.show(view())).live['haproxy.cfg'];
  put('greedy', 'greedy 1', {
    haproxy: port('greedy'),
    master: 'n2',
    ip: '192.0.2.8',
    domains: [host('mine'), host('greedy')],
  });
  for (const restarted of [false, true]) {
    if (restarted) restartPeer();
    expect(await apply()).toEqual([
      { who: 'greedy haproxy', error: 'HAPROXY: the port 2222 is claimed by greedy and mine' },
    ]);
    expect((await applier.show(view())).live['haproxy.cfg']).toBe(config);
  }
  put('greedy', 'greedy 1', { master: 'n2', ip: '192.0.2.8', domains: [host('mine'), host('greedy')] });
  for (const restarted of [false, true]) {
    if (restarted) restartPeer();
    expect(await apply()).toEqual([]);
    expect(await siteBody('mine')).toBe('mine 1');
    expect((await applier.show(view())).live['domains.map']).toBe(
      'greedy.example.com node-n2\nmine.example.com node-n1\n',
    );
  }
});

it('quarantines an app whose port is in use, which only the reload reveals', async () => {
  put('good', 'good 1');
  // Another program in HAProxy's network namespace listens on the port.
  const listener =
    'my $s = IO::Socket::INET->new(LocalPort => 2299, Listen => 1) or die $!; exit if fork; close STDOUT; close STDERR; sleep 600';
  await run(['docker', 'exec', node.settings.haproxyContainer, 'perl', '-MIO::Socket::INET', '-e', listener]);
  const frontend = { mode: 'tcp', bind: ['*:2299'] };
  const haproxy = { git: { frontend, backends: [{ port: 22, peer_port: 2222, ct: 'greedy-git-1' }] } };
  put('greedy', 'greedy 1', { haproxy });
  expect(await apply()).toEqual([{ who: 'greedy haproxy', error: expect.stringMatching(/:2299/) }]);
  expect(await siteBody('good')).toBe('good 1');
});
