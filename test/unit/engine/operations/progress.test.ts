import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { emitPlan, emitStep, streamMessages } from '../../../../src/engine/operations/progress.ts';
import type { Plan, Step } from '../../../../src/engine/plan.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';

const collect = async <T>(source: AsyncIterable<T>): Promise<{ got: T[]; failed?: unknown }> => {
  const got: T[] = [];
  try {
    for await (const message of source) got.push(message);
    return { got };
  } catch (failed) {
    return { got, failed };
  }
};
const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

describe('streamMessages', () => {
  it('yields all messages in order, whether they are emitted together or later', async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(fc.integer())), async (batches) => {
        const stream = streamMessages<number>(async (emit) => {
          for (const batch of batches) {
            for (const message of batch) emit(message);
            await turn();
          }
        });
        expect(await collect(stream)).toEqual({ got: batches.flat() });
      }),
      { numRuns: 50 },
    );
  });

  it('yields the messages before a failure, then throws the failure', async () => {
    const error = new CoveyError('failed', 'it broke');
    const stream = streamMessages<string>(async (emit) => {
      emit('one');
      await turn();
      emit('two');
      throw error;
    });
    expect(await collect(stream)).toEqual({ got: ['one', 'two'], failed: error });
  });

  it('throws a failure that comes before any message', async () => {
    const stream = streamMessages<string>(async () => {
      throw new CoveyError('failed', 'at once');
    });
    expect(await collect(stream)).toMatchObject({ got: [], failed: { message: 'at once' } });
  });

  it('starts the operation only when the stream is read', async () => {
    let hasStarted = false;
    const stream = streamMessages<string>(async (emit) => {
      hasStarted = true;
      emit('one');
    });
    await turn();
    expect(hasStarted).toBe(false);
    expect(await collect(stream)).toEqual({ got: ['one'] });
  });

  it.each([
    ['succeeds', undefined],
    ['fails', new CoveyError('failed', 'nobody listens')],
  ])(
    'lets an operation that %s continue after the reader leaves, without an unhandled rejection',
    async (_, error) => {
      const unhandled: unknown[] = [];
      const onUnhandled = (reason: unknown) => unhandled.push(reason);
      process.on('unhandledRejection', onUnhandled);
      const proceed = Promise.withResolvers<void>();
      const ended = Promise.withResolvers<void>();
      const stream = streamMessages<string>(async (emit) => {
        emit('one');
        await proceed.promise;
        emit('two');
        ended.resolve();
        if (error) throw error;
      });
      for await (const message of stream) {
        expect(message).toBe('one');
        break;
      }
      proceed.resolve();
      await ended.promise;
      await turn();
      process.off('unhandledRejection', onUnhandled);
      expect(unhandled).toEqual([]);
    },
  );
});

describe('progress messages', () => {
  const step: Step = {
    id: 'health@n1',
    node: 'n1',
    title: 'wait',
    afterCommit: false,
    action: { kind: 'health', folder: '/deploy/foo', project: 'foo', sites: [] },
  };
  const messagesOf = (work: (emit: (progress: Progress) => void) => void) => {
    const messages: Progress[] = [];
    work((message) => messages.push(message));
    return messages;
  };

  it('describe a plan without the actions of its steps', () => {
    const warning = createWarning('slow-stop', { message: 'It is slow.', fix: 'Wait.' });
    const plan: Plan = { app: 'foo', operation: 'deploy', steps: [step], warnings: [warning] };
    const { action: _, ...shown } = step;
    expect(messagesOf((emit) => emitPlan(emit, plan))).toEqual([
      {
        plan: {
          app: 'foo',
          operation: 'deploy',
          warnings: ['It is slow. Wait.'],
          warningDetails: [{ ...warning, app: 'foo' }],
          acceptedWarnings: [],
          services: [],
          snapshots: [],
          target: '',
          from: '',
          steps: [shown],
        },
      },
    ]);
  });

  it('describe each change of a step', () => {
    const change = { state: 'RUNNING', percent: 40, detail: 'waiting for web', elapsedMs: 12 } as const;
    expect(messagesOf((emit) => emitStep(emit)({ step, ...change }))).toEqual([
      { step: { id: 'health@n1', node: 'n1', title: 'wait', ...change } },
    ]);
  });
});
