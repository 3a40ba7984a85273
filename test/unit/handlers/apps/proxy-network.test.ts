import { expect, it } from 'vitest';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { withOwnProxyNetwork } from '../../../../src/handlers/apps/deploy/proxy-network.ts';

type Choice = Parameters<typeof withOwnProxyNetwork>[1];

const settings = appSettingsSchema.parse({});
const shared = { master: 'n1', settings };
const separate = { master: 'n1', settings: { ...settings, own_proxy_network: true } };
const rollback = { target: {} };
const peersOf = (version: string) => [{ peer: { version }, isDown: false }] as Choice['peers'];

it.each<[string, Choice['old'], object, string, true | undefined]>([
  ['a new app', undefined, {}, '0.5.0', true],
  ['an adoption', { master: 'n1' }, {}, '0.6.0', true],
  ['a deploy of an app of 0.5.0', shared, {}, '0.6.0', true],
  ['the same during an upgrade', shared, {}, '0.5.0', undefined],
  ['its move or failover', shared, { master: 'n2' }, '0.6.0', undefined],
  ['its rollback', shared, rollback, '0.6.0', undefined],
  ['its rename', shared, { ran: {} }, '0.6.0', undefined],
  ['a rollback past the switch', separate, rollback, '0.6.0', true],
])('decides whether the app has its own proxy network after %s', (_, old, spec, version, expected) => {
  const choice = { old, spec: { master: 'n1', ...spec }, peers: peersOf(version) };
  expect(withOwnProxyNetwork(settings, choice)?.own_proxy_network).toBe(expected);
});

it('gives no settings to an app without them', () => {
  expect(
    withOwnProxyNetwork(undefined, { old: undefined, spec: { master: 'n1' }, peers: [] }),
  ).toBeUndefined();
});
