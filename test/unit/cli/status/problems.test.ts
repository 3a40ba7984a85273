import { expect, test } from 'vitest';
import { noticesText, problemsText } from '../../../../src/cli/status/problems.ts';

const problem = (message: string, fix = '', severity = 'error') => ({
  kind: '',
  reason: '',
  app: '',
  node: '',
  volume: '',
  subject: '',
  since: 0,
  severity,
  message,
  fix,
});

test('prints a shared fix once below its messages, and messages without a fix last', () => {
  const details = [
    problem('No fix.'),
    problem('shop is down.', 'Start n1.'),
    problem('A notice.', 'Start n1.', 'notice'),
    problem('The backup is late.', 'Retry.'),
    problem('blog is down.', 'Start n1.'),
  ];
  expect(problemsText({ problems: ['unused'], details }).split('\n')).toEqual([
    'Problems:',
    '  shop is down.',
    '  blog is down.',
    '    Start n1.',
    '  The backup is late.',
    '    Retry.',
    '  No fix.',
  ]);
  expect(noticesText({ notices: ['unused'], details })).toBe('Notices:\n  A notice.\n    Start n1.');
});

test('prints "All is well." if there are only notices', () => {
  expect(problemsText({ problems: [], details: [problem('A notice.', '', 'notice')] })).toBe('All is well.');
});

test('prints the strings of an older peer, which sends no details', () => {
  expect(problemsText({ problems: ['n1 is not alive'], details: [] })).toBe('Problems:\n  n1 is not alive');
  expect(noticesText({ notices: ['n1 keeps data'], details: [] })).toBe('Notices:\n  n1 keeps data');
  expect(noticesText({ notices: [], details: [] })).toBeUndefined();
});

test('removes terminal control sequences from the message and the fix', () => {
  const details = [problem('\u001b[31mRed.', 'One\ntwo.')];
  expect(problemsText({ problems: [], details })).toBe('Problems:\n  Red.\n    One two.');
});
