import { expect, it } from 'vitest';
import { createPlanBuilder } from '../../../src/engine/plan.ts';
import { runPlan } from '../../../src/engine/runner.ts';
import { yieldToEventLoop } from '../../../src/lib/sleep.ts';

function addPreparation(steps) {
  steps.inParallel(() => {
    steps.add('n2', 'fetch', { kind: 'fetch' });
    steps.add('n1', 'build', { kind: 'build' });
    steps.add('n1', 'check', { kind: 'check' });
  });
  steps.add('n1', 'stop', { kind: 'stop' });
}

/** Runs a plan whose steps finish when the test settles them. */
function start(addSteps = addPreparation) {
  const steps = createPlanBuilder('n3');
  addSteps(steps);
  const lockListeners = [];
  const running = new Map();
  const undone = [];
  const performer = {
    run: ({ title }, { signal }) => {
      const step = Promise.withResolvers();
      running.set(title, { ...step, signal });
      return step.promise.finally(() => running.delete(title));
    },
    undo: async ({ title }) => void undone.push(title),
  };
  let isWriting = false;
  const write = async () => {
    if (isWriting) throw new Error('Two journal writes overlap.');
    isWriting = true;
    await yieldToEventLoop();
    isWriting = false;
  };
  const journal = { begin: write, end: write, undone: write, inDoubt: () => false };
  const { signal } = new AbortController();
  const options = {
    performer,
    journal,
    signal,
    holding: signal,
    giveWay: (onRequested) => void lockListeners.push(onRequested),
    undoTimeoutMs: 1_000,
    onChange: () => undefined,
  };
  const outcome = runPlan({ steps: steps.list, parallel: steps.parallel }, options);
  const expectRunning = (...titles) => expect.poll(() => [...running.keys()]).toEqual(titles);
  return { outcome, running, undone, expectRunning, lockListeners };
}

it('runs nodes in parallel, and stops nothing before the whole group has finished', async () => {
  const { outcome, running, expectRunning } = start();
  await expectRunning('fetch', 'build');
  running.get('build').resolve();
  await expectRunning('fetch', 'check');
  running.get('check').resolve();
  await expectRunning('fetch');
  running.get('fetch').resolve();
  await expectRunning('stop');
  running.get('stop').resolve();
  expect((await outcome).results.size).toBe(4);
});

it('cancels the later steps after a failure, and waits for them before the undo', async () => {
  const { outcome, running, undone, expectRunning } = start();
  await expectRunning('fetch', 'build');
  running.get('fetch').reject(new Error('The disk is full.'));
  await expect.poll(() => running.get('build').signal.aborted).toBe(true);
  expect(undone).toEqual([]);
  running.get('build').reject(running.get('build').signal.reason);
  await expect(outcome).rejects.toThrow('The disk is full. The step "fetch" failed on n2.');
  expect(undone).toEqual(['build', 'fetch']);
});

it('lets earlier steps finish after a failure', async () => {
  const { outcome, running, undone, expectRunning } = start();
  await expectRunning('fetch', 'build');
  running.get('build').reject(new Error('The build failed.'));
  await expectRunning('fetch');
  expect(running.get('fetch').signal.aborted).toBe(false);
  running.get('fetch').resolve();
  await expect(outcome).rejects.toThrow('The step "build" failed on n1.');
  expect(undone).toEqual(['build', 'fetch']);
});

it('lets another operation interrupt the image copy once the required steps have finished', async () => {
  const { outcome, running, expectRunning, lockListeners } = start((steps) => {
    steps.add('n1', 'build', { kind: 'build' });
    steps.seal('commit');
    steps.inParallel(() => {
      steps.add('n1', 'clear', { kind: 'clear' });
      steps.add('n2', 'copy', { kind: 'build' });
      steps.add('n2', 'prune', { kind: 'prune' });
    });
  });
  for (const titles of [['build'], ['commit'], ['clear', 'copy']]) {
    await expectRunning(...titles);
    expect(lockListeners).toHaveLength(0);
    running.get(titles[0]).resolve();
  }
  await expect.poll(() => lockListeners).toHaveLength(1);
  lockListeners[0](new Error('Another operation is waiting.'));
  expect(running.get('copy').signal.aborted).toBe(true);
  running.get('copy').reject(running.get('copy').signal.reason);
  await expectRunning('prune');
  expect(running.get('prune').signal.aborted).toBe(false);
  running.get('prune').resolve();
  expect((await outcome).warnings).toMatchObject([{ reason: 'step-postponed', node: 'n2' }]);
  expect(lockListeners).toHaveLength(1);
});
