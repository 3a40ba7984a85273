import { expect, test } from 'vitest';
import { authenticateCaller, parseAccessData } from '../../../../src/access/authenticate.ts';
import { parseFollow } from '../../../../src/app/follow.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { deniedAutomationProblems } from '../../../../src/handlers/follow/problems.ts';

const source = { repo_url: 'https://git.example.com/shop', branch: 'main', master: 'n1' };
const updated = {
  update: { schedule: '0 4 * * *', timezone: 'UTC' },
  deployed_by: { name: 'zoe', role: 'operator' },
};
const REDEPLOY = '`covey app deploy https://git.example.com/shop main --same-commit`';

/** @param zoe the user who enabled the automation, or undefined if the users are not loaded */
function problemsOf(zoe: object | undefined, fields: object, follow?: object) {
  const people = zoe && parseAccessData({ users: { zoe: JSON.stringify(zoe) }, tokens: {} });
  const stored = follow && parseFollow('shop', JSON.stringify({ by: 'zoe', role: 'operator', ...follow }));
  return deniedAutomationProblems(
    [{ name: 'shop', index: 1, record: recordSchema.parse({ ...source, ...fields }) }],
    new Map(stored ? [['shop', stored]] : []),
    (certificate) => authenticateCaller(people, { certificate }, 0),
  );
}

test('reports automatic deploys, previews and updates of a user whose role was lowered', () => {
  expect(problemsOf({ role: 'viewer' }, updated, { trials: '7d' })).toMatchObject([
    {
      reason: 'automation-denied',
      app: 'shop',
      subject: 'follow',
      message: expect.stringMatching(/merge request previews of shop have stopped: zoe has the role viewer/),
      fix: expect.stringContaining('`covey app follow on shop`'),
    },
    { subject: 'update', fix: expect.stringContaining(REDEPLOY) },
  ]);
});

test("suggests a deploy if the compose file enables following, except for a tenant's app", () => {
  const blocked = { role: 'tenant', blocked: true };
  expect(problemsOf(blocked, {}, { declared: true })[0]?.fix).toContain(REDEPLOY);
  expect(problemsOf(blocked, { owner: 'zoe' }, { declared: true })[0]?.fix).toBe(
    'Ask an admin to run `covey user unblock zoe`.',
  );
});

test('reports a user who has become a tenant and does not own the app', () => {
  expect(problemsOf({ role: 'tenant' }, {}, {})[0]?.message).toContain('does not own the app');
});

test('reports nothing if the user may deploy, nothing is automatic, or the users are not loaded', () => {
  expect(problemsOf({ role: 'operator' }, updated, {})).toEqual([]);
  expect(problemsOf({ role: 'tenant' }, { ...updated, owner: 'zoe' }, {})).toEqual([]);
  expect(problemsOf({ role: 'viewer' }, { deployed_by: updated.deployed_by })).toEqual([]);
  expect(problemsOf(undefined, updated, {})).toEqual([]);
});
