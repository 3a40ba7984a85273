import { afterEach, expect, it, vi } from 'vitest';
import { showOperationProgress } from '../../../src/cli/show-progress.ts';
import type { Progress__Output as Progress } from '../../../src/generated/covey/v1/Progress.ts';
import type { Problem } from '../../../src/lib/problem.ts';
import { createWarning, warningFields, warningProgress } from '../../../src/lib/warnings.ts';

afterEach(() => vi.restoreAllMocks());

const app = 'shop';
const local = (volume: string): Problem =>
  createWarning('data-not-replicated', { app, volume, message: `${volume} stays.`, fix: 'Replicate it.' });
const age = (minutes: number): Problem =>
  createWarning('failover-data-loss', { app, volume: 'db', message: `db is ${minutes} min old.` });
const planOf = (fields: object) => ({
  plan: { app, operation: 'deploy', steps: [], services: [], changes: [], ...fields },
});
const plan = (...warnings: Problem[]) => planOf(warningFields(warnings));
const streamed = (warning: Problem) => warningProgress(app, warning);

/** Returns the lines that one command prints for these operations, without times and headings. */
async function printed(operations: object[][], { json = false } = {}): Promise<string[]> {
  let output = '';
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    output += text;
    return true;
  });
  const session = { json, verbose: true, shownWarnings: [] };
  const defaults = { plan: null, step: null, warning: '', warningDetail: null, outcome: null };
  async function* stream(messages: object[]): AsyncGenerator<Progress> {
    for (const message of messages) yield { ...defaults, ...message };
  }
  for (const messages of operations) await showOperationProgress(stream(messages), session);
  const lines = output.split('\n').map((line) => line.replace(/^\[.*?s\]/, '').trim());
  return lines.filter((line) => line !== '' && !line.startsWith('Plan:'));
}

it('groups the warnings of a plan by reason, and prints a shared fix once', async () => {
  expect(await printed([[plan(local('a'), age(1), local('b'))]])).toEqual([
    'warning: a stays.',
    'warning: b stays.',
    'fix: Replicate it.',
    'warning: db is 1 min old.',
  ]);
});

it('prints the fix of streamed warnings after the last one that shares it', async () => {
  const step = {
    step: { id: 'stop@n1', node: 'n1', title: 'stop', state: 'DONE', percent: 100, detail: '' },
  };
  const warnings = [streamed(local('a')), streamed(local('b'))];
  const lines = ['warning: a stays.', 'warning: b stays.', 'fix: Replicate it.'];
  expect(await printed([warnings])).toEqual(lines);
  expect(await printed([[...warnings, step]])).toEqual([...lines, 'n1  stop  done']);
});

it('prints only new warnings after the confirmation, even if an age has changed', async () => {
  expect(await printed([[plan(age(1), local('a'))], [plan(age(2), local('a'), local('b'))]])).toEqual([
    'warning: db is 1 min old.',
    'warning: a stays.',
    'fix: Replicate it.',
    'warning: b stays.',
  ]);
});

it('prints a warning once if several nodes report it', async () => {
  const messages = ['n1', 'n2'].map((node) => streamed({ ...age(1), node }));
  expect(await printed([messages])).toEqual(['warning: db is 1 min old.']);
});

it('prints a second failure of the same step if it has another cause', async () => {
  const failed = (message: string) => [
    streamed(createWarning('step-failed', { subject: 'send@n1', message })),
  ];
  expect(await printed([failed('One.'), failed('Two.')])).toEqual(['warning: One.', 'warning: Two.']);
});

it('does not repeat the removal of the slave with the outcome', async () => {
  const removed = createWarning('slave-removed', { app, message: 'No replica.' });
  const outcome = { app, deployId: '', silentNodes: [], snapshots: [], formerSlave: 'n2' };
  expect(await printed([[plan(removed), { outcome }]])).toEqual(['warning: No replica.', 'shop: done']);
});

it('keeps every warning in JSON output', async () => {
  const lines = await printed([[plan(local('a'))], [plan(local('a'))]], { json: true });
  expect(lines.map((line) => JSON.parse(line))).toEqual([plan(local('a')), plan(local('a'))]);
});
