import { expect, test } from 'vitest';
import { listNames } from '../../../../src/cli/completion/complete.ts';
import type { CliSession } from '../../../../src/cli/session.ts';

const shop = {
  name: 'shop_master.ddb14',
  error: '',
  services: ['db', 'web'],
  urls: ['https://shop.example'],
};
const session = { connection: { call: async () => ({ apps: [shop] }) } } as unknown as CliSession;

test.each([
  ['app-prefixes', undefined, ['shop_master.ddb14:']],
  ['services', 'shop', ['db', 'web']],
  ['service-prefixes', 'shop', ['db:', 'web:']],
  ['sites', 'shop', ['shop.example']],
  ['services', undefined, []],
] as const)('the %s of the typed app %s are %j', async (kind, app, expected) => {
  expect((await listNames({ kind, app }, session)).map(({ value }) => value)).toEqual(expected);
});
