import { expect, it } from 'vitest';
import { haproxySettingsOf } from '../../../../src/peer/proxies/settings.ts';
import { loadConfig } from '../../../support/config.ts';

const settings = (env: Record<string, string>) =>
  haproxySettingsOf(loadConfig({ env, readFile: () => undefined, hostname: 'node1', interfaces: {} }));

it.each<[string, Record<string, string>, { seconds: number; queue: number }]>([
  ['nothing is set', {}, { seconds: 30, queue: 1_000 }],
  [
    'the duration and the queue size are set',
    { COVEY_CUTOVER_HOLD: '90500ms', COVEY_CUTOVER_QUEUE: '20' },
    { seconds: 91, queue: 20 },
  ],
  ['holding is off', { COVEY_CUTOVER_HOLD: 'off' }, { seconds: 30, queue: 1_000 }],
])("derives HAProxy's hold settings if %s", (_, env, hold) => {
  expect(settings(env).hold).toEqual(hold);
});

it("places HAProxy's files in the peer's directories", () => {
  const { paths } = settings({ COVEY_STATE: '/s', COVEY_RUN: '/r' });
  expect(paths).toMatchObject({ domainMap: '/s/haproxy/domains.map', socket: '/r/haproxy.sock', run: '/r' });
});

it('enables IPv6 if the host supports it, and applies the edge settings', () => {
  const config = loadConfig({
    env: { COVEY_EDGE_LINGER: '90500ms', COVEY_EDGE_PROCESSES: '7', COVEY_EDGE_TRUSTED: '192.0.2.7' },
    readFile: () => undefined,
    hostname: 'node1',
    interfaces: {},
  });
  expect(haproxySettingsOf(config, true)).toMatchObject({
    ipv6: true,
    linger: { time: '91s', processes: 7 },
    trusted: ['192.0.2.7'],
    proxyProtocol: [],
  });
  expect(haproxySettingsOf(config, false).ipv6).toBe(false);
});
