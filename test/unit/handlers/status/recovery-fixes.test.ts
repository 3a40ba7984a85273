import { expect, it } from 'vitest';
import type { ExistingRecord } from '../../../../src/cluster/records.ts';
import { statusProblem } from '../../../../src/cluster/status-reasons.ts';
import { withRecoveryFixes } from '../../../../src/handlers/status/recovery-fixes.ts';

it.each([
  ['master-down', 'n1', 'n2', /cluster rejoin.*`covey cluster recover` again/],
  ['master-not-member', 'n1', null, /cluster rejoin.*lost-majority\.md/],
  ['master-not-member', 'n1', 'n3', /cluster rejoin.*lost-majority\.md/],
  ['slave-not-member', 'n3', 'n3', /cluster rejoin.*Change the replica/],
  ['master-down', 'n4', 'n2', /^Unchanged\.$/],
  ['node-cordoned', 'n1', 'n2', /^Unchanged\.$/],
] as const)(
  'with n1 and n3 excluded, the fix of %s on %s with the slave %s matches %s',
  (reason, node, slave, fix) => {
    const problem = statusProblem(reason, { app: 'shop', node, message: 'Down.', fix: 'Unchanged.' });
    const apps = [{ name: 'shop', record: { slave } }] as ExistingRecord[];
    expect(withRecoveryFixes([problem], apps, { excludedNodes: () => ['n1', 'n3'] })).toEqual([
      { ...problem, fix: expect.stringMatching(fix) },
    ]);
  },
);
