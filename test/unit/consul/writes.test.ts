import { expect, it } from 'vitest';
import type { ConsulClient } from '../../../src/consul/client.ts';
import { createConsulEvents } from '../../../src/consul/events.ts';
import { createKv } from '../../../src/consul/kv.ts';

/** Returns a fake client that responds to every call with this body. */
const respondingWith = (body: unknown) =>
  ({
    address: '127.0.0.1:8500',
    raw: {},
    call: async () => ({ body, headers: {} }),
  }) as unknown as ConsulClient;

it.each([
  [
    { Errors: [{ OpIndex: 0, What: 'disk full' }] },
    'failed',
    'Consul at 127.0.0.1:8500 did not write app/shop: disk full.',
  ],
  [
    { Results: [] },
    'failed',
    'Consul at 127.0.0.1:8500 did not write app/shop: the response contains no index.',
  ],
  [
    { Errors: [{ OpIndex: 0, What: 'Permission denied' }] },
    'denied',
    'Consul at 127.0.0.1:8500 denied write access to app/shop: Permission denied.',
  ],
])('a write fails with the cause if Consul responds with %j', async (body, code, message) => {
  await expect(createKv(respondingWith(body)).put('app/shop', '{}')).rejects.toMatchObject({
    code,
    message,
  });
});

it.each(['', '_private'])('firing an event with the invalid name "%s" fails', async (name) => {
  await expect(createConsulEvents(respondingWith({})).fire(name, '')).rejects.toMatchObject({
    code: 'invalid',
    message: `"${name}" is not a valid Consul event name.`,
  });
});
