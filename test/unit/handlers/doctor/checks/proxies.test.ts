import { describe, expect, it } from 'vitest';
import {
  checkCaddyModules,
  checkHaproxyConfiguration,
  checkPortOwners,
  checkProxyContainer,
  haproxyChecks,
  parseSocketInodes,
} from '../../../../../src/handlers/doctor/checks/proxies.ts';

describe('the HAProxy and Caddy checks', () => {
  it.each([
    ['running', 'ok', ''],
    ['exited', 'error', 'docker start c'],
    ['restarting', 'error', 'docker start c'],
    [undefined, 'error', 'docker compose up -d'],
  ])('rate the container state %j as %s', (container, state, hint) => {
    const finding = checkProxyContainer('c', container);
    expect(finding.state).toBe(state);
    expect(finding.hint).toContain(hint);
  });

  const node = { node: 'n1', container: 'h' };
  it.each([
    [{ declared: 'a', actual: 'a' }, 'a', 'ok', 'HAProxy runs the configuration on disk (a)'],
    [{ declared: 'a', actual: 'a' }, 'b', 'error', 'HAProxy runs configuration b, but a is on disk'],
    [
      { declared: 'a', actual: 'a' },
      undefined,
      'error',
      'the running configuration was not written by the peer',
    ],
    [{ declared: 'a', actual: 'b' }, 'a', 'error', 'haproxy.cfg on disk was edited manually'],
    [undefined, 'a', 'error', 'haproxy.cfg on disk was not written by the peer'],
  ])('rate the digests %j on disk and %j live as %s', (disk, live, state, found) => {
    expect(checkHaproxyConfiguration(node, disk, live)).toMatchObject({ state, found });
  });

  it('retry while a configuration is being applied', async () => {
    let calls = 0;
    const [, configuration] = haproxyChecks({
      ...node,
      state: async () => 'running',
      live: async () => (++calls < 2 ? 'old' : 'new'),
      disk: async () => ({ declared: 'new', actual: 'new' }),
    });
    expect(await configuration?.run(AbortSignal.timeout(5_000))).toMatchObject({ state: 'ok' });
  });

  it('report an error if Caddy does not support the PROXY protocol', () => {
    expect(checkCaddyModules('v2.10.0', ['http', 'caddy.listeners.proxy_protocol']).state).toBe('ok');
    expect(checkCaddyModules('v2.6.2', ['http'])).toMatchObject({
      state: 'error',
      hint: expect.stringContaining('docker compose pull caddy'),
    });
  });
});

describe('the ports check', () => {
  const expected = [
    { port: 80, owner: 'haproxy' },
    { port: 7700, owner: 'peer' },
  ] as const;
  const sockets = { haproxy: new Set(['1']), peer: new Set(['2']) };
  const check = (...listeners: [number, string][]) =>
    checkPortOwners(
      { expected, haproxyContainer: 'h' },
      listeners.map(([port, inode]) => ({ port, inode })),
      sockets,
    );

  it.each([
    [
      [
        [80, '1'],
        [7700, '2'],
        [22, '9'],
      ],
      'ok',
      '80 haproxy; 7700 peer',
      '',
    ],
    [[[80, '1']], 'error', 'peer is not listening on port 7700', 'docker restart covey-peer'],
    [
      [
        [80, '9'],
        [7700, '2'],
      ],
      'error',
      'a program other than haproxy is listening on port 80',
      'ss -ltnp',
    ],
    [
      [
        [80, '1'],
        [80, '9'],
        [7700, '2'],
      ],
      'error',
      'a program other than haproxy is listening on port 80',
      'docker restart h',
    ],
    [
      [
        [80, '2'],
        [7700, '2'],
      ],
      'error',
      'a program other than haproxy is listening on port 80',
      'ss -ltnp',
    ],
  ] as [[number, string][], string, string, string][])(
    'rates the listeners %j as %s',
    (listeners, state, found, hint) => {
      const finding = check(...listeners);
      expect(finding).toMatchObject({ state, found });
      expect(finding.hint).toContain(hint);
    },
  );

  it('parses socket inodes from file descriptor links', () => {
    expect(parseSocketInodes('socket:[42]\n/dev/null\nsocket:[7]\n')).toEqual(new Set(['42', '7']));
  });
});
