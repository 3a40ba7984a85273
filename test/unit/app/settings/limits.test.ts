import { expect, it } from 'vitest';
import { withLimits } from '../../../../src/app/settings/limits.ts';

const MIB = 1024 ** 2;
const model = {
  services: { web: {}, db: { deploy: { resources: { limits: { memory: `${900 * MIB}`, cpus: 2 } } } } },
} as never;

it("applies the cluster's defaults only where a service has no limit", () => {
  const { services } = withLimits(model, {}, { memory: '100M', processes: 50 }).model;
  expect(services.web).toEqual({ mem_limit: `${100 * MIB}`, memswap_limit: `${100 * MIB}`, pids_limit: 50 });
  expect(services.db).toEqual({
    deploy: { resources: {} },
    mem_limit: `${900 * MIB}`,
    cpus: 2,
    pids_limit: 50,
  });
});

it("replaces a service's limit with the app's, and reports an unknown service", () => {
  const limits = { memory: '200M', services: { web: { memory: '50M' }, wbe: {} } };
  expect(withLimits(model, limits, { memory: '100M' })).toMatchObject({
    model: { services: { web: { mem_limit: `${50 * MIB}` }, db: { mem_limit: `${200 * MIB}`, cpus: 2 } } },
    problems: [expect.stringContaining('wbe')],
  });
});
