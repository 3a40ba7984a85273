import { expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { haproxySettings } from '../../../../src/peer/proxies/settings.ts';

const settings = (env: Record<string, string>) =>
  haproxySettings(loadConfig({ env, readFile: () => undefined, hostname: 'node1', interfaces: {} }));

it.each<[string, Record<string, string>, { seconds: number; queue: number }]>([
  ['nothing is set', {}, { seconds: 30, queue: 1_000 }],
  ['both are', { COVEY_CUTOVER_HOLD: '90500ms', COVEY_CUTOVER_QUEUE: '20' }, { seconds: 91, queue: 20 }],
  ['none may wait', { COVEY_CUTOVER_HOLD: 'off' }, { seconds: 30, queue: 1_000 }],
])('HAProxy lets requests wait as it is set, where %s', (_, env, hold) => {
  expect(settings(env).hold).toEqual(hold);
});

it('its files lie where the peer has its own', () => {
  const { paths } = settings({ COVEY_STATE: '/s', COVEY_RUN: '/r' });
  expect(paths).toMatchObject({ domainMap: '/s/haproxy/domains.map', socket: '/r/haproxy.sock', run: '/r' });
});

it('it binds IPv6 where the host has it, and its old processes live as it is set', () => {
  const config = loadConfig({
    env: { COVEY_EDGE_LINGER: '90500ms', COVEY_EDGE_PROCESSES: '7', COVEY_EDGE_TRUSTED: '192.0.2.7' },
    readFile: () => undefined,
    hostname: 'node1',
    interfaces: {},
  });
  expect(haproxySettings(config, true)).toMatchObject({
    ipv6: true,
    linger: { time: '91s', processes: 7 },
    trusted: ['192.0.2.7'],
    proxyProtocol: [],
  });
  expect(haproxySettings(config, false).ipv6).toBe(false);
});
