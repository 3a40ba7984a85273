import { setTimeout } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { SLOW_STEP_MS } from '../../../src/cli/step-view.ts';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { cliPath } from '../../support/built-package.ts';
import {
  certificates,
  deployProgress,
  peerArgs,
  plan,
  shopRepoAndBranch,
  startFakePeer,
  useCertificates,
} from './run-cli.ts';

useCertificates();

const SHOW_CURSOR = '\u001b[?25h';
const ERASE_LINE = '\u001b[2K';
const RUNNING = /[-\\|/] node1 {2}build {2}running 40%: Step 1/;

/**
 * Returns the raw output, including escape sequences, of a deploy on a terminal of the given size.
 */
async function onTerminal(
  env: Record<string, string>,
  deploy: () => AsyncGenerator<Progress, void>,
  size = 'rows 24 cols 100',
  flags: string[] = [],
): Promise<string> {
  const served = await startFakePeer({ Deploy: deploy });
  const covey = [
    process.execPath,
    cliPath,
    'app',
    'deploy',
    ...shopRepoAndBranch,
    '--master',
    'node1',
    ...flags,
    ...peerArgs(served),
  ].join(' ');
  const { stdout } = await execa('script', ['-qec', `stty ${size}; ${covey}`, '/dev/null'], {
    env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), ...env },
    extendEnv: false,
    reject: false,
    input: '',
    timeout: 20_000,
  });
  return stdout;
}

/** Returns the lines that remain on the screen, without those that were erased. */
const remainingLines = (written: string): string[] =>
  stripVTControlCharacters(written)
    .replace(/\r/g, '')
    .replace(/\[ *[\d.]+s\]/g, '[time]')
    .split('\n')
    .filter((line) => line !== '' && !/ [-\\|/] node1 | of 2 steps done$/.test(line));

async function* slowDeploy(): AsyncGenerator<Progress, void> {
  yield* deployProgress.slice(0, 2);
  await setTimeout(SLOW_STEP_MS * 2); // The delay makes the step slow.
  yield* deployProgress.slice(2);
}

test('a terminal shows the running steps and erases the quick ones', async () => {
  const written = await onTerminal({ TERM: 'xterm' }, async function* () {
    yield* deployProgress;
  });
  expect(written).toMatch(RUNNING);
  expect(written).toContain('0 of 2 steps done');
  expect(written).toContain(ERASE_LINE);
  expect(remainingLines(written)).toEqual([
    'Plan: deploy shop_master.ddb14',
    '[time] warning: shop.example.com was routed to node2',
    '[time] shop_master.ddb14: done, deploy id-1',
    'warning: node3 did not confirm the change yet and will apply it as soon as possible.',
  ]);
  expect(written.lastIndexOf(SHOW_CURSOR)).toBeGreaterThan(written.lastIndexOf(ERASE_LINE));
});

test('a terminal keeps a line for a slow step', async () => {
  expect(remainingLines(await onTerminal({ TERM: 'xterm' }, slowDeploy))).toContain(
    '[time] node1  build  done',
  );
});

test('steps that ran before the plan do not count toward its progress', async () => {
  const written = await onTerminal({ TERM: 'xterm' }, async function* () {
    yield { step: { id: 'fetch@node1', node: 'node1', title: 'fetch', state: 'DONE', percent: -1 } };
    yield* deployProgress;
  });
  expect(written).toContain('0 of 2 steps done');
  expect(written).not.toContain('1 of 2 steps done');
});

test('after a failure, the running steps are erased and the cursor is shown before the error', async () => {
  const written = await onTerminal({ TERM: 'xterm' }, async function* () {
    yield* deployProgress.slice(0, 2);
    throw new CoveyError('failed', 'no space is left');
  });
  const positions = [
    written.search(RUNNING),
    written.lastIndexOf(ERASE_LINE),
    written.indexOf(SHOW_CURSOR),
    written.indexOf('covey: no space is left'),
  ];
  expect(positions).not.toContain(-1);
  expect(positions).toEqual(positions.toSorted((one, other) => one - other));
});

test('a plan that is taller than the terminal is printed in full', async () => {
  const step = { node: 'node1', title: 'look', afterCommit: false };
  const steps = Array.from({ length: 40 }, (_, index) => ({ ...step, id: `${index}` }));
  const written = await onTerminal(
    { TERM: 'xterm' },
    async function* () {
      yield { plan: { ...plan, steps } };
    },
    undefined,
    ['--plan'],
  );
  const numbers = remainingLines(written).flatMap(
    (line) => /^ +(\d+) {2}node1 {2}look$/.exec(line)?.[1] ?? [],
  );
  expect(numbers).toEqual(steps.map((_, at) => `${at + 1}`));
});

test.each([
  ['dumb', { TERM: 'dumb' }, 'rows 24 cols 100'],
  ['of unknown size', { TERM: 'xterm' }, 'rows 0 cols 0'],
])('a terminal that is %s gets plain lines', async (_, env, size) => {
  const written = await onTerminal(env, slowDeploy, size);
  expect(written).not.toContain('\u001b');
  expect(written).toMatch(/\[ *[\d.]+s\] node1 {2}build {2}running 40%: Step 1/);
});
