import { expect, it } from 'vitest';
import { ignoredShellWarnings } from '../../../../src/cli/up/shell-variables.ts';

const summary = { usedVariables: ['TAG', 'PORT', 'STORED', 'MISSING'], missingVariables: ['MISSING'] };
const variables = {
  known: [{ name: 'PORT', value: '80', file: '.env' }],
  standIns: [{ name: 'STORED', value: '64999', file: '' }],
};

it('names the exported variables that Compose would use, without their values', () => {
  const shell = { TAG: 'secret-tag', PORT: '81', COMPOSE_PROFILES: 'tools' };
  const warnings = ignoredShellWarnings(summary, variables, shell);
  expect(warnings).toMatchObject([
    {
      subject: 'TAG, PORT, COMPOSE_PROFILES',
      fix: expect.stringContaining('`--env TAG --env PORT --env COMPOSE_PROFILES`'),
    },
  ]);
  expect(JSON.stringify(warnings)).not.toContain('secret-tag');
});

it.each([
  ['the project does not use', { EDITOR: 'vi' }],
  ['has the same value in the app', { PORT: '80' }],
  ['the cluster has stored', { STORED: 'x' }],
  ['is already reported as missing', { MISSING: 'x' }],
])('does not warn about an exported variable that %s', (_, shell) => {
  expect(ignoredShellWarnings(summary, variables, shell)).toEqual([]);
});
