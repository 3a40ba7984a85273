import { expect, it } from 'vitest';
import type { SettingsQuestion } from '../../../../src/app/settings/summary.ts';
import { askForSuggestedDomains, askQuestions } from '../../../../src/cli/up/questions.ts';

const typing = (answers: string[]) => async (): Promise<string> => {
  const answer = answers.shift();
  if (answer === undefined) throw new Error('The test has no more answers.');
  return answer;
};

const candidates = [
  { service: 'web', port: 80 },
  { service: 'api', port: 3000 },
];

it.each([
  [candidates, [''], 'web:80'],
  [candidates, ['2'], 'api:3000'],
  [candidates, ['3', 'web', 'admin:9000'], 'admin:9000'],
  [[], ['', 'web:8000'], 'web:8000'],
])('with the candidates %j, the answers %j choose %s', async (offered, answers, upstream) => {
  const question: SettingsQuestion = { kind: 'upstream', domain: 'a.example.com/x', candidates: offered };
  expect((await askQuestions([question], typing(answers))).addDomains).toEqual([
    `a.example.com/x=${upstream}`,
  ]);
});

it.each([
  [[''], 'data'],
  [['maybe', '2'], 'host'],
])('the answers %j store a host path as %s', async (answers, use) => {
  const question: SettingsQuestion = { kind: 'host-path', path: '/srv/a', mounts: ['web:/a'] };
  expect((await askQuestions([question], typing(answers))).paths).toEqual([{ path: '/srv/a', use }]);
});

it('a suggested domain is accepted by default', async () => {
  const suggested = ['a.example.com=web:80', 'b.example.com'];
  expect(await askForSuggestedDomains(suggested, typing(['', 'what', 'n']))).toEqual([suggested[0]]);
});
