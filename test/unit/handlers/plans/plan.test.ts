import { describe, expect, it } from 'vitest';
import type { PlanRequest__Output } from '../../../../src/generated/covey/v1/PlanRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { planHandler } from '../../../../src/handlers/plans/plan.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createWarning, warningProgress } from '../../../../src/lib/warnings.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};
const expectedPlan = {
  app: 'shop',
  operation: 'deploy',
  steps: [{ id: 'build@n1', node: 'n1', title: 'build' }],
};

/** Creates the handler with fake operations that record their requests. */
function setUp(error?: CoveyError) {
  const asked: { method: string; request: unknown; by: string }[] = [];
  const operation = (method: string) =>
    async function* (request: unknown, { caller }: CallContext): AsyncGenerator<Progress> {
      asked.push({ method, request, by: caller.name });
      yield { step: { id: 'fetch@n1', state: 'RUNNING' } };
      yield warningProgress('shop', createWarning('repository-unreachable', { message: 'No route.' }));
      if (error) throw error;
      yield { plan: expectedPlan };
    };
  const names = ['Deploy', 'Destroy', 'Snapshot', 'Restore', 'Clone', 'Migrate', 'Rollback', 'Up'] as const;
  const operations = Object.fromEntries(names.map((name) => [name, operation(name)]));
  const handler = planHandler(operations as unknown as Parameters<typeof planHandler>[0]);
  return { asked, ask: (request: object) => handler(request as PlanRequest__Output, call) };
}

describe('the Plan call', () => {
  it.each(['Deploy', 'Destroy', 'Snapshot', 'Restore', 'Clone', 'Migrate', 'Rollback', 'Up'])(
    'returns the plan and the warnings of a dry run of %s',
    async (method) => {
      const { asked, ask } = setUp();
      const request = { app: 'shop', wait: true, planOnly: false };
      expect(await ask({ [method.toLowerCase()]: request })).toEqual({
        plan: expectedPlan,
        warnings: ['No route.'],
        warningDetails: [expect.objectContaining({ app: 'shop', reason: 'repository-unreachable' })],
      });
      expect(asked).toEqual([{ method, request: { ...request, planOnly: true }, by: 'alice' }]);
    },
  );

  it("fails with the operation's own error", async () => {
    const { ask } = setUp(new CoveyError('locked', 'shop is being deployed by n2'));
    await expect(ask({ destroy: {} })).rejects.toMatchObject({ code: 'locked' });
  });

  it('rejects a request without an operation', async () => {
    const { asked, ask } = setUp();
    await expect(ask({})).rejects.toMatchObject({
      code: 'invalid',
      message: 'The request does not specify an operation to plan.',
      hint: 'Set one of the fields `deploy`, `destroy`, `snapshot`, `restore`, `clone`, `migrate`, `rollback`, `up`, `stop`, `start` or `restart`.',
    });
    expect(asked).toEqual([]);
  });
});
