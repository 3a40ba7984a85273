import { describe, expect, it } from 'vitest';
import type { Action, Plan, Step } from '../../../src/engine/plan.ts';
import {
  type Performer,
  type RunPlanOptions,
  runPlan,
  runStepAfterCommit,
  type StepChange,
} from '../../../src/engine/runner.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { aWarning } from '../../support/warnings.ts';

const step = (id: string, afterCommit = false): Step => ({
  id,
  node: 'node1',
  title: id,
  afterCommit,
  action: { kind: 'health', folder: '/deploy/a', project: 'a', sites: [] },
});
const plan: Plan = {
  app: 'a',
  operation: 'deploy',
  warnings: [],
  steps: [step('one'), step('two'), step('three'), step('late', true), step('later', true)],
};

/** A fake performer that records its calls, and fails at the given steps. */
function fakePerformer(failAt: { run?: string; undo?: string } = {}) {
  const did: string[] = [];
  const fake: Performer = {
    run: async ({ id }) => {
      did.push(id);
      if (id === failAt.run) throw new CoveyError('failed', 'broke', { hint: 'mend it' });
      return `result of ${id}`;
    },
    undo: async ({ id }, result) => {
      did.push(`undo ${id} (${result ?? 'no result'})`);
      if (id === failAt.undo) throw new CoveyError('failed', 'stuck');
    },
  };
  return { did, fake };
}

/** A fake journal that records its writes in order. */
function fakeJournal(): { written: string[]; journal: RunPlanOptions['journal'] } {
  const written: string[] = [];
  const journal: RunPlanOptions['journal'] = {
    begin: async ({ id }) => void written.push(`begin ${id}`),
    end: async ({ id }) => void written.push(`end ${id}`),
    undone: async ({ id }) => void written.push(`undone ${id}`),
    inDoubt: () => false,
  };
  return { written, journal };
}

const run = (
  fake: Performer,
  changes: StepChange[] = [],
  signal = new AbortController().signal,
  { journal } = fakeJournal(),
) =>
  runPlan(plan, {
    performer: fake,
    onChange: (change) => changes.push(change),
    signal,
    undoTimeoutMs: 1000,
    journal,
    holding: new AbortController().signal,
  });

describe('runPlan', () => {
  it('runs all steps in order, and reports the state of each', async () => {
    const { did, fake } = fakePerformer();
    const changes: StepChange[] = [];
    expect(await run(fake, changes)).toMatchObject({ warnings: [] });
    expect(did).toEqual(['one', 'two', 'three', 'late', 'later']);
    expect(changes.map(({ step: { id }, state }) => `${id} ${state}`)).toEqual(
      did.flatMap((id) => [`${id} RUNNING`, `${id} DONE`]),
    );
  });

  it('undoes the started steps in reverse order, including the failed one', async () => {
    const { did, fake } = fakePerformer({ run: 'two' });
    await expect(run(fake)).rejects.toMatchObject({
      code: 'failed',
      hint: 'mend it',
      message: 'broke. The step "two" failed on node1. The operation was undone.',
    });
    expect(did).toEqual(['one', 'two', 'undo two (no result)', 'undo one (result of one)']);
  });

  it('reports the cause, its output, the step and the result of the undo in this order', async () => {
    const failing: Performer = {
      run: () => Promise.reject(new CoveyError('failed', 'web exited with 3.\n    no such table')),
      undo: () => Promise.reject(new CoveyError('failed', 'rm exited with 1.\n    busy')),
    };
    await expect(run(failing)).rejects.toMatchObject({
      message: [
        'web exited with 3.',
        '    no such table',
        'The step "one" failed on node1. The undo is incomplete and will be retried. Cannot undo the step "one" on node1: rm exited with 1.',
        '    busy',
      ].join('\n'),
    });
  });

  it('reports a failed undo, and continues to undo the steps of other nodes', async () => {
    const { did, fake } = fakePerformer({ run: 'three', undo: 'two' });
    const elsewhere: Plan = {
      ...plan,
      steps: plan.steps.map((each) => (each.id === 'one' ? { ...each, node: 'node2' } : each)),
    };
    const { written, journal } = fakeJournal();
    const signal = new AbortController().signal;
    const options = {
      performer: fake,
      onChange: () => undefined,
      undoTimeoutMs: 1000,
      journal,
      holding: signal,
    };
    await expect(runPlan(elsewhere, { ...options, signal })).rejects.toThrow(
      /Cannot undo the step "two" on node1: stuck/,
    );
    expect(did.at(-1)).toBe('undo one (result of one)');
    expect(written.filter((line) => line.startsWith('undone'))).toEqual(['undone three', 'undone one']);
  });

  it.each([
    ['are released if they are held on another node', 'node2', ['two', 'one']],
    ['stay held if they are held on that node', 'node1', ['two']],
  ])('after an undo fails on a node, held requests %s', async (_, to, undone) => {
    const { did, fake } = fakePerformer({ run: 'three', undo: 'two' });
    const [first, ...others] = plan.steps;
    const hold = { ...step('one'), ...first, action: { kind: 'hold', to } as const };
    const { journal } = fakeJournal();
    const holding = new AbortController().signal;
    const options = { performer: fake, onChange: () => undefined, undoTimeoutMs: 1000, journal, holding };
    const running = runPlan({ ...plan, steps: [hold, ...others] }, { ...options, signal: holding });
    await expect(running).rejects.toThrow('The undo is incomplete');
    expect(did.filter((line) => line.startsWith('undo')).map((line) => line.split(' ')[1])).toEqual([
      'three',
      ...undone,
    ]);
  });

  it('journals a step before it starts, and an undo after it finishes', async () => {
    const { did, fake } = fakePerformer({ run: 'two' });
    const { written, journal } = fakeJournal();
    const watched: Performer = {
      run: async (each, options) => {
        expect(written.at(-1)).toBe(`begin ${each.id}`);
        return fake.run(each, options);
      },
      undo: async (each, result, options) => {
        expect(written).not.toContain(`undone ${each.id}`);
        await fake.undo(each, result, options);
      },
    };
    await expect(run(watched, [], new AbortController().signal, { written, journal })).rejects.toThrow();
    expect(did).toHaveLength(4);
    expect(written).toEqual(['begin one', 'end one', 'begin two', 'undone two', 'undone one']);
  });

  it('runs the steps after the commit even if the caller has disconnected', async () => {
    const controller = new AbortController();
    const { did, fake } = fakePerformer();
    const leaving: Performer = {
      run: async (each, options) => {
        if (each.id === 'late') controller.abort();
        options.signal.throwIfAborted();
        return fake.run(each, options);
      },
      undo: fake.undo,
    };
    expect(await run(leaving, [], controller.signal)).toMatchObject({ warnings: [] });
    expect(did).toEqual(['one', 'two', 'three', 'late', 'later']);
  });

  it('undoes nothing while the outcome of the commit is unknown', async () => {
    const { did, fake } = fakePerformer({ run: 'three' });
    const { written, journal } = fakeJournal();
    const inDoubt = { written, journal: { ...journal, inDoubt: () => true } };
    await expect(run(fake, [], new AbortController().signal, inDoubt)).rejects.toThrow(/not known whether/);
    expect(did).toEqual(['one', 'two', 'three']);
  });

  it('turns a failure after the commit into a warning, and runs the remaining steps', async () => {
    const { did, fake } = fakePerformer({ run: 'late' });
    expect(await run(fake)).toMatchObject({
      warnings: [
        aWarning('step-failed', {
          node: 'node1',
          message: 'broke. The step "late" failed on node1, and is retried later.',
        }),
      ],
    });
    expect(did).toEqual(['one', 'two', 'three', 'late', 'later']);
  });

  it('does not retry a failed send after the commit, which the next replication repeats', async () => {
    const { written, journal } = fakeJournal();
    const { fake } = fakePerformer({ run: 'late' });
    const action: Action = { kind: 'send', volumes: ['db'], to: 'node2', rounds: 1 };
    const late = { id: 'late', node: 'node1', title: 'send', afterCommit: true, action };
    const results = new Map();
    const options = {
      performer: fake,
      onChange: () => undefined,
      signal: new AbortController().signal,
      journal,
    };
    expect(await runStepAfterCommit(late, options, results)).toEqual({
      failed: true,
      isUnavailable: false,
      warnings: [aWarning('step-failed', { message: 'broke. The step "send" failed on node1.' })],
    });
    expect([written, results.size]).toEqual([['end late'], 0]);
  });

  it('returns the warnings of a step after the commit, even if the journal write fails', async () => {
    const place = '/deploy/.written/a-1';
    const action: Action = {
      kind: 'clear',
      folder: '/deploy/a-2',
      project: 'a',
      name: 'a',
      everything: false,
      volumes: [],
      leftTo: '',
      past: [],
    };
    const late = { id: 'late', node: 'node1', title: 'clear', afterCommit: true, action };
    const { journal } = fakeJournal();
    const options = {
      performer: { ...fakePerformer().fake, run: async () => ({ left: [{ place }] }) },
      onChange: () => undefined,
      signal: new AbortController().signal,
    };
    const keptWarning = aWarning('release-directory-kept', { node: 'node1' });
    expect(await runStepAfterCommit(late, { ...options, journal }, new Map())).toEqual({
      failed: false,
      warnings: [keptWarning],
    });
    const end = async () => Promise.reject(new CoveyError('unavailable', 'no leader'));
    expect(await runStepAfterCommit(late, { ...options, journal: { ...journal, end } }, new Map())).toEqual({
      failed: true,
      isUnavailable: true,
      warnings: [keptWarning, aWarning('step-failed', { message: expect.stringContaining('no leader') })],
    });
  });

  it('returns the warnings of a step before the commit once the plan has finished', async () => {
    const action: Action = {
      kind: 'register',
      name: 'a',
      urls: [],
      definition: '{"name": "a"}',
      before: null,
      definitionBefore: '',
    };
    const outcome = await runPlan(
      { ...plan, steps: [{ ...step('one'), title: 'register its checks', action }, step('late', true)] },
      {
        performer: { ...fakePerformer().fake, run: async () => ({ refused: 'no scripts' }) },
        onChange: () => undefined,
        signal: new AbortController().signal,
        holding: new AbortController().signal,
        undoTimeoutMs: 1000,
        journal: fakeJournal().journal,
      },
    );
    expect(outcome.warnings).toEqual([
      aWarning('service-json-rejected', { node: 'node1', message: expect.stringContaining('no scripts') }),
    ]);
  });

  it('undoes a cancelled plan with a separate signal that is not aborted', async () => {
    const controller = new AbortController();
    const { did, fake } = fakePerformer();
    const cancelling: Performer = {
      run: async (each, options) => {
        const result = await fake.run(each, options);
        if (each.id === 'two') controller.abort();
        return result;
      },
      undo: async (each, result, options) => {
        expect(options.signal.aborted).toBe(false);
        await fake.undo(each, result, options);
      },
    };
    await expect(run(cancelling, [], controller.signal)).rejects.toMatchObject({ code: 'cancelled' });
    expect(did).toEqual(['one', 'two', 'undo two (result of two)', 'undo one (result of one)']);
  });
});
