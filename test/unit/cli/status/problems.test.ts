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

test('removes terminal control sequences from the message and the fix', () => {
  const details = [problem('\u001b[31mRed.', 'One\ntwo.')];
  expect(problemsText({ problems: [], details })).toBe('Problems:\n  Red.\n    One two.');
});

test('prints one line for several saved snapshots, unless all are requested', () => {
  const details = ['removed-data', 'diverged-data', 'undone-data', 'rolled-back-data'].map((reason) => ({
    ...problem(`About ${reason}.`, '', 'notice'),
    reason,
    volume: reason === 'undone-data' ? 'blog_db' : 'shop_db',
  }));
  expect(noticesText({ notices: [], details })?.split('\n')).toEqual([
    'Notices:',
    '  About diverged-data.',
    '  Safety snapshots store earlier data of 2 volumes. To list, restore or delete them, run `covey status --all`.',
  ]);
  expect(noticesText({ notices: [], details }, true)?.split('\n')).toHaveLength(5);
  expect(noticesText({ notices: [], details: details.slice(0, 1) })).toContain('About removed-data.');
});
