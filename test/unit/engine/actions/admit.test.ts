import { expect, it } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};

/** What a node of these runtimes does to admit a tenant who is to run by gVisor. */
async function admit({ runtimes = ['runc', 'runsc'], grows = true, error = '' }) {
  const did: string[] = [];
  const fail = (what: string) => {
    if (error === what) throw new CoveyError('failed', 'no pool is left');
    did.push(what);
  };
  const deps = {
    engine: { runtimes: async () => runtimes },
    tenants: {
      tenancy: async (name: string) => ({ name, runtime: 'runsc' }),
      assertRoom: async () => fail('look at the disk'),
      join: async (tenant: string) => fail(`join ${tenant}`),
    },
  };
  const { run } = actionsWith(deps as unknown as StepFakes);
  await run({ kind: 'admit', tenant: 'alice', grows }, options);
  return did;
}

it('a node has the network before the app comes, and room for what may grow', async () => {
  expect(await admit({})).toEqual(['look at the disk', 'join alice']);
  expect(await admit({ grows: false })).toEqual(['join alice']);
});

it.each([
  ['the runtime', { runtimes: ['runc'] }, /does not have the runtime runsc/],
  [
    'room for a network',
    { error: 'join alice' },
    /cannot create the network of tenant alice: no pool is left\./,
  ],
])('one that lacks %s refuses it', async (_, lacking, message) => {
  await expect(admit(lacking)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(message),
    hint: expect.stringContaining('/etc/docker/daemon.json'),
  });
});
