import { expect, it } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};

/**
 * Admits a tenant who requires gVisor on a node with these runtimes, and returns the calls made.
 */
async function admit({ runtimes = ['runc', 'runsc'], grows = true, error = '' }) {
  const calls: string[] = [];
  const fail = (call: string) => {
    if (error === call) throw new CoveyError('failed', 'no pool is left');
    calls.push(call);
  };
  const deps = {
    engine: { runtimes: async () => runtimes },
    tenants: {
      tenancy: async (name: string) => ({ name, runtime: 'runsc' }),
      assertWithinQuota: async () => fail('look at the disk'),
      join: async (tenant: string) => fail(`join ${tenant}`),
    },
  };
  const { run } = actionsWith(deps as unknown as StepFakes);
  await run({ kind: 'admit', tenant: 'alice', grows }, options);
  return calls;
}

it("creates the tenant's network, and checks the disk quota only if the app may grow", async () => {
  expect(await admit({})).toEqual(['look at the disk', 'join covey-tenant-alice']);
  expect(await admit({ grows: false })).toEqual(['join covey-tenant-alice']);
});

it.each([
  ["does not have the tenant's runtime", { runtimes: ['runc'] }, /does not have the runtime runsc/],
  [
    'has no address pool left for the network',
    { error: 'join covey-tenant-alice' },
    /cannot create the network of tenant alice: no pool is left\./,
  ],
])('rejects the app if the node %s', async (_, overrides, message) => {
  await expect(admit(overrides)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(message),
    hint: expect.stringContaining('/etc/docker/daemon.json'),
  });
});
