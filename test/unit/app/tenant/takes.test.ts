import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { excess, takesOf, takesOnAll } from '../../../../src/app/tenant/takes.ts';

const GIB = 1024 ** 3;

it.each<[string, object, { cpus: number; memory: number }]>([
  ['nothing', {}, { cpus: 1, memory: GIB / 2 }],
  ['its own limits', { cpus: 0.5, mem_limit: `${GIB}` }, { cpus: 0.5, memory: GIB }],
  ['no limit by 0', { cpus: 0, mem_limit: '0' }, { cpus: 1, memory: GIB / 2 }],
  [
    'limits of each of three',
    { deploy: { replicas: 3, resources: { limits: { cpus: 0.1, memory: `${GIB}` } } } },
    { cpus: 0.3, memory: 3 * GIB },
  ],
  ['none that runs', { scale: 0 }, { cpus: 0, memory: 0 }],
])('a service with %s', (_, service, takes) => {
  expect(takesOf({ services: { web: service } })).toEqual(takes);
});

it('what runs on further nodes too counts on each', () => {
  const config = { services: { web: { cpus: 0.5, mem_limit: `${GIB}` }, db: {} } };
  const all = takesOf(config);
  expect(takesOnAll(all, takesOf(config, ['web']), 2)).toEqual({ cpus: 2.5, memory: 3.5 * GIB });
  expect(takesOnAll(all, undefined, 2)).toEqual(all);
});

it('all apps of a tenant count together', () => {
  const tenant = { name: 'anna', limits: limitsSchema.parse({ cpus: 2, memory: 2 * GIB }) };
  const own = { cpus: 1, memory: GIB };
  expect(excess(tenant, own, [own, null, undefined])).toBeUndefined();
  expect(excess(tenant, own, [own, { cpus: 0.5, memory: 0 }])).toMatchObject({
    code: 'denied',
    message: 'With this release, your apps would exceed your limits: they could use 2.5 CPUs (limit: 2).',
  });
  expect(excess({ ...tenant, limits: limitsSchema.parse({}) }, own, [own])).toBeUndefined();
});
