import { expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { Problem } from '../../../../src/lib/problem.ts';
import { aWarning, withReason } from '../../../support/warnings.ts';
import { full, input } from './cases.ts';

const [db = ''] = full(['db']);

/** What a deploy says of a container of somebody else that has the volume. */
function told(after: string, writer?: string, held?: string[]): Problem[] {
  const app = { volumes: ['db'] };
  const given = input({
    before: { master: 'n1', ...app },
    after: { master: after, ...app },
    ...(held && { held }),
  });
  const others = [{ kind: 'volume' as const, value: db, project: '', writer }];
  const { warnings } = planDeploy({ ...given, survey: { ...given.survey, others } });
  return withReason(warnings, 'volume-in-use');
}

it('a redeploy names who may write to a volume that its undo puts back', () => {
  expect(told('n1', 'backup')).toEqual([
    aWarning('volume-in-use', {
      volume: db,
      subject: 'backup',
      message: expect.stringContaining('the undo waits'),
      fix: expect.stringContaining('docker stop backup'),
    }),
  ]);
});

it('a move names who is in the way of a volume that it replaces', () => {
  expect(told('n2', 'backup', [db])).toEqual([
    aWarning('volume-in-use', {
      volume: db,
      subject: 'backup',
      message: expect.stringContaining('will fail and be undone'),
    }),
  ]);
});

it('says nothing of what does not write now, nor of a volume that a move does not find', () => {
  expect([told('n1'), told('n2', 'backup')]).toEqual([[], []]);
});
