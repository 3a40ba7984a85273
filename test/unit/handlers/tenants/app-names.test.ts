import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { projectNamesHandler, reserveAppName } from '../../../../src/handlers/tenants/app-names.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const tenantNamed = (name: string) => ({ name, limits: limitsSchema.parse({}) });

it("lists a node's volumes, snapshots, networks and containers that start with the project", async () => {
  const node = {
    store: {
      list: async () => ['shop_live', 'shopping_live'],
      snapshots: async () => [{ volume: 'shop_live' }, { volume: 'shop_destroyed' }],
    },
    engine: {
      volumes: async () => ['shop-local', 'my_shop_local'],
      networks: async () => ['shop_default', 'bridge'],
      containers: async () => [{ name: 'shop-staging-web-1' }],
    },
  };
  const handler = projectNamesHandler(node as unknown as Parameters<typeof projectNamesHandler>[0]);
  expect(await handler({ project: 'shop' }, { signal, caller: { name: 'n1', role: 'peer' } })).toEqual({
    names: ['shop_live', 'shop_destroyed', 'shop-local', 'shop_default', 'shop-staging-web-1'],
  });
});

it('reserves a name for the first tenant, also against a name with other hyphens', async () => {
  const kv = fakeKv();
  await reserveAppName(kv, 'my-shop', tenantNamed('anna'), signal);
  await reserveAppName(kv, 'my-shop', tenantNamed('anna'), signal);
  await expect(reserveAppName(kv, 'myshop', tenantNamed('ben'), signal)).rejects.toThrow('already taken');
  expect(kv.entries.get('covey/left/myshop')?.value).toBe('anna');
});
