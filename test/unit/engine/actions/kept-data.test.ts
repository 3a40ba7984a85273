import { expect, it } from 'vitest';
import { type KeptDataDeps, prepareKeptData } from '../../../../src/engine/actions/partial/kept-data.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const chat = {
  id: 'c1',
  name: 'shop-chat-1',
  project: 'shop',
  service: 'chat',
  state: 'running',
  image: 'chat',
  networks: {},
  aliases: {},
  mounts: [{ name: 'shop_messages', writable: true }],
};

it.each([
  ['restores a volume if Caddy reports no stream', () => Promise.resolve([]), []],
  [
    'spares a volume if Caddy does not report its streams',
    () => Promise.reject(new CoveyError('unavailable', 'Caddy did not respond.')),
    ['shop_messages'],
  ],
])('the undo of a partial deploy %s', async (_, caddyRequests, retained) => {
  const deps = { engine: { containers: async () => [chat] }, caddyRequests } as unknown as KeptDataDeps;
  const kept = { project: 'shop', services: ['chat'], isHeld: true };
  expect((await prepareKeptData(deps, kept, new AbortController().signal)).spared).toEqual(retained);
});
