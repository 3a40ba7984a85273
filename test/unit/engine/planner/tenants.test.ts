import { describe, expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { actionOf, type Case, ids, input } from './cases.ts';

const plan = (each: Case, owner?: string) => {
  const given = input(each);
  return planDeploy({ ...given, record: { ...given.record, ...(owner && { owner }) } });
};
const again: Case = {
  before: { master: 'n1', slave: 'n2' },
  after: { master: 'n1', slave: 'n2' },
  update: true,
};

describe('a deploy of an app of a tenant', () => {
  it('is admitted before all else, and runs update.sh in what has started', () => {
    expect(ids(plan(again, 'alice'))).toEqual([
      ...['admit@n1', 'fetch@n2', 'build@n1', 'check@n1', 'stop@n1'],
      ...['start@n1', 'inside@n1', 'health@n1', 'register@n1', 'commit@n4', 'acknowledge@n4'],
      ...['clear@n1', 'clear@n2', 'build-ready@n2'],
    ]);
  });

  it('says to all whose it is', () => {
    const made = plan(again, 'alice');
    expect(made.steps.flatMap(({ action }) => (action.kind === 'build' ? [action.owner] : []))).toEqual([
      'alice',
      'alice',
    ]);
    expect(actionOf(made, 'admit@n1')).toEqual({ kind: 'admit', tenant: 'alice', grows: true });
  });

  it('is not held up by his limits where he takes over', () => {
    const lost: Case = {
      before: { master: 'n1' },
      after: { master: 'n2' },
      replicas: [],
      live: ['n2', 'n4'],
    };
    expect(actionOf(plan(lost, 'alice'), 'admit@n2')).toMatchObject({ grows: false });
  });
});

it('an app of operators has none of it', () => {
  const made = plan(again);
  expect(ids(made)).toContain('script@n1');
  expect(JSON.stringify(made)).not.toMatch(/admit|inside|owner/);
});
