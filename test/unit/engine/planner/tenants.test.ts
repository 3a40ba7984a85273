import { describe, expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { actionOf, type Case, ids, input } from './cases.ts';

const plan = (each: Case, owner?: string) => {
  const given = input(each);
  return planDeploy({ ...given, record: { ...given.record, ...(owner && { owner }) } });
};
const redeploy: Case = {
  before: { master: 'n1', slave: 'n2' },
  after: { master: 'n1', slave: 'n2' },
  update: true,
};

describe("a deploy of a tenant's app", () => {
  it('starts with the admit step, and runs update.sh in the started containers', () => {
    expect(ids(plan(redeploy, 'alice'))).toEqual([
      ...['admit@n1', 'fetch@n2', 'build@n1', 'check@n1', 'stop@n1'],
      ...['start@n1', 'inside@n1', 'health@n1', 'register@n1', 'commit@n4', 'acknowledge@n4'],
      ...['clear@n1', 'clear@n2', 'build-ready@n2'],
    ]);
  });

  it('passes the owner to the admit step and every build step', () => {
    const planned = plan(redeploy, 'alice');
    expect(planned.steps.flatMap(({ action }) => (action.kind === 'build' ? [action.owner] : []))).toEqual([
      'alice',
      'alice',
    ]);
    expect(actionOf(planned, 'admit@n1')).toEqual({ kind: 'admit', tenant: 'alice', grows: true });
  });

  it("is not blocked by the tenant's quotas in a failover", () => {
    const lost: Case = {
      before: { master: 'n1' },
      after: { master: 'n2' },
      replicas: [],
      live: ['n2', 'n4'],
    };
    expect(actionOf(plan(lost, 'alice'), 'admit@n2')).toMatchObject({ grows: false });
  });
});

it("a deploy of an operator's app has no tenant steps and no owner", () => {
  const planned = plan(redeploy);
  expect(ids(planned)).toContain('script@n1');
  expect(JSON.stringify(planned)).not.toMatch(/admit|inside|owner/);
});
