import { expect, test } from 'vitest';
import { parseSettingArguments } from '../../../src/cli/config/values.ts';
import { CLUSTER_SETTING_KEYS } from '../../../src/config/cluster-keys.ts';
import { configSchema } from '../../../src/config/schema.ts';
import { parsePeerSetting, parseWebhookSetting } from '../../../src/handlers/config/values/parse.ts';
import { SETTING_CATALOG } from '../../../web/settings/catalog.ts';
import { NEW_RECEIVER, serializeReceiver } from '../../../web/settings/receiver.ts';
import { configSetCommand } from '../../../web/settings/values.ts';

test('the catalog describes every cluster setting', () => {
  expect(Object.keys(SETTING_CATALOG).sort()).toEqual(CLUSTER_SETTING_KEYS.toSorted());
});

test.each(Object.entries(SETTING_CATALOG).filter(([, { defaultValue }]) => defaultValue))(
  'the catalog has the same default for %s as the peer',
  (key, { defaultValue = '' }) => {
    expect(configSchema.parse({ node: 'node1' })).toHaveProperty(key, parsePeerSetting(key, defaultValue));
  },
);

test('the displayed command reads a secret from the input, and passes other values as arguments', () => {
  const command = configSetCommand([
    { key: 'login.secret', value: 'pw', secret: true },
    { key: 'login.roles', value: 'a: admin\nb: viewer', secret: false },
  ]);
  expect(command.slice(0, 3)).toEqual(['cluster', 'config', 'set']);
  expect(parseSettingArguments(command.slice(3), {})).toEqual({
    values: { 'login.roles': 'a: admin\nb: viewer' },
    inputKey: 'login.secret',
  });
});

test.each(['slack', 'email', 'ntfy', 'matrix', 'json'] as const)(
  'the peer accepts a receiver of type %s, even if fields of other types are filled in',
  (type) => {
    const url = type === 'email' ? 'smtp://mail.test' : 'https://chat.test/x';
    const text = serializeReceiver({
      ...NEW_RECEIVER,
      type,
      url,
      secret: 'pw',
      user: 'anna',
      from: 'a@example.com',
      to: 'b@example.com, c@example.com',
    });
    expect(parseWebhookSetting('webhooks.x', text)).toMatchObject({
      url,
      kinds: expect.arrayContaining(['node.lost']),
    });
  },
);
