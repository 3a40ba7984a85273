import { expect, it } from 'vitest';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { Problem } from '../../../../src/lib/problem.ts';
import { aWarning, withReason } from '../../../support/warnings.ts';
import { full, input } from './cases.ts';

const [db = ''] = full(['db']);

/** Returns a deploy's warnings about another container that mounts the app's volume. */
function inUseWarnings(after: string, writer?: string, held?: string[]): Problem[] {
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

it('a redeploy warns about a container that can write to a volume that the undo would restore', () => {
  expect(inUseWarnings('n1', 'backup')).toEqual([
    aWarning('volume-in-use', {
      volume: db,
      subject: 'backup',
      message: expect.stringContaining('the undo waits'),
      fix: expect.stringContaining('docker stop backup'),
    }),
  ]);
});

it('a move warns about a container that blocks the replacement of a volume', () => {
  expect(inUseWarnings('n2', 'backup', [db])).toEqual([
    aWarning('volume-in-use', {
      volume: db,
      subject: 'backup',
      message: expect.stringContaining('will fail and be undone'),
    }),
  ]);
});

it('gives no warning if the container cannot write, or if the new master does not have the volume', () => {
  expect([inUseWarnings('n1'), inUseWarnings('n2', 'backup')]).toEqual([[], []]);
});
