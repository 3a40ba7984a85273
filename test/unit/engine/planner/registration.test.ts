import { describe, expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { actionOf, identity, input, plan } from './cases.ts';

describe('a deploy', () => {
  it('registers checks for the new addresses, and keeps the old ones for the undo', () => {
    const before = { master: 'n1', urls: ['http://a', 'http://b'] };
    const after = { master: 'n1', urls: ['http://b', 'http://c'] };
    expect(actionOf(plan({ before, after }), 'register@n1')).toMatchObject({
      urls: after.urls,
      before: before.urls,
    });
    expect(actionOf(plan({ after }), 'register@n1')).toMatchObject({ before: null });
  });

  it('registers check URLs and service.json, and keeps the previous registration of each node for the undo', () => {
    const given = input({
      before: { master: 'n1', urls: ['http://a'] },
      after: { master: 'n1', urls: ['http://a'] },
    });
    const [own, old] = ['{"name": "new"}', '{"name": "old"}'];
    const withChecks = { ...given.record, check_urls: ['http://b/', 'http://a'], service_json: own };
    expect(actionOf(planDeploy({ ...given, record: withChecks }), 'register@n1')).toEqual({
      kind: 'register',
      name: identity.name,
      urls: ['http://a', 'http://b/'],
      definition: own,
      before: ['http://a'],
      definitionBefore: '',
    });
    const moving = input({ before: { master: 'n1' }, after: { master: 'n2' } });
    if (!moving.existing) throw new Error('a move has a record');
    moving.existing.record = { ...moving.existing.record, check_urls: ['http://b/'], service_json: old };
    const moved = planDeploy({ ...moving, record: { ...moving.record, service_json: own } });
    expect(actionOf(moved, 'register@n1')).toMatchObject({
      urls: null,
      definition: '',
      before: ['http://b/'],
      definitionBefore: old,
    });
    expect(actionOf(moved, 'register@n2')).toMatchObject({ definition: own, before: null });

    // A failover has no step on the old master, and its undo leaves no checks on the new one.
    const failover = input({ before: { master: 'n1' }, after: { master: 'n2' }, live: ['n2'], replicas: [] });
    const failoverPlan = planDeploy({ ...failover, record: { ...failover.record, service_json: own } });
    expect(actionOf(failoverPlan, 'register@n1')).toBeUndefined();
    expect(actionOf(failoverPlan, 'register@n2')).toMatchObject({
      definition: own,
      before: null,
      definitionBefore: '',
    });
  });
});
