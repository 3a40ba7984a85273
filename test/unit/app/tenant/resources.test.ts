import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import {
  quotaExceededError,
  resourceTotalsAcrossNodes,
  resourceTotalsOf,
} from '../../../../src/app/tenant/resources.ts';

const GIB = 1024 ** 3;

it.each<[string, object, { cpus: number; memory: number }]>([
  ['the defaults if it sets no limits', {}, { cpus: 1, memory: GIB / 2 }],
  ['its own limits', { cpus: 0.5, mem_limit: `${GIB}` }, { cpus: 0.5, memory: GIB }],
  ['the defaults if its limits are 0', { cpus: 0, mem_limit: '0' }, { cpus: 1, memory: GIB / 2 }],
  [
    'the limits of all its replicas',
    { deploy: { replicas: 3, resources: { limits: { cpus: 0.1, memory: `${GIB}` } } } },
    { cpus: 0.3, memory: 3 * GIB },
  ],
  ['nothing if it has 0 replicas', { scale: 0 }, { cpus: 0, memory: 0 }],
])('a service is charged %s', (_, service, expected) => {
  expect(resourceTotalsOf({ services: { web: service } })).toEqual(expected);
});

it('a multi-node service is charged once per node', () => {
  const config = { services: { web: { cpus: 0.5, mem_limit: `${GIB}` }, db: {} } };
  const all = resourceTotalsOf(config);
  expect(resourceTotalsAcrossNodes(all, resourceTotalsOf(config, ['web']), 2)).toEqual({
    cpus: 2.5,
    memory: 3.5 * GIB,
  });
  expect(resourceTotalsAcrossNodes(all, undefined, 2)).toEqual(all);
});

it("the quota applies to all of a tenant's apps together", () => {
  const tenant = { name: 'anna', limits: limitsSchema.parse({ cpus: 2, memory: 2 * GIB }) };
  const own = { cpus: 1, memory: GIB };
  expect(quotaExceededError(tenant, own, [own, null, undefined])).toBeUndefined();
  expect(quotaExceededError(tenant, own, [own, { cpus: 0.5, memory: 0 }])).toMatchObject({
    code: 'denied',
    message: 'With this release, your apps would exceed your limits: they could use 2.5 CPUs (limit: 2).',
  });
  expect(quotaExceededError({ ...tenant, limits: limitsSchema.parse({}) }, own, [own])).toBeUndefined();
});
