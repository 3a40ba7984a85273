import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Container, Engine } from '../../../../src/docker/engine.ts';
import type { ActionOptions } from '../../../../src/engine/actions/action.ts';
import { waitUntilUp } from '../../../../src/engine/actions/health.ts';
import type { AppInterruption } from '../../../../src/engine/actions/interruptions.ts';
import { startWhenConditionsAreMet } from '../../../../src/engine/actions/start-conditions.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import type { StepRequest__Output } from '../../../../src/generated/covey/v1/StepRequest.ts';
import { runStepHandler } from '../../../../src/handlers/operations/run-step.ts';
import { pauseProcess } from '../../../support/pause-process.ts';

const { signal } = new AbortController();
const location = { folder: '/deploy/foo', project: 'foo' };
const START = { kind: 'start', ...location, newVolumes: [] };
const HEALTH = { kind: 'health', ...location, sites: [] };
const HEALTH_TIMEOUT_MS = 400;
const WAITING = 'waiting, because the app is paused until this node has renewed its failover lease';

/** Fakes a node with one container, whose state and lease the test changes. */
function createNode(initial: Partial<Container> = {}) {
  const container = {
    id: 'db',
    name: 'foo-db-1',
    service: 'db',
    state: 'running',
    health: 'starting',
    healthTimeoutMs: 0,
    restarts: 0,
    startedAt: new Date(Date.now() - 60_000),
    ...initial,
  } as Container;
  const others: Container[] = [];
  const engine = {
    containers: async () => [{ ...container }, ...others],
    logs: async () => '',
    checkHealthNow: async () => true,
  } as unknown as Engine;
  const lease: { interruption?: AppInterruption } = {};
  const details: string[] = [];
  const waitForHealth = (options: ActionOptions) =>
    waitUntilUp(
      { engine, health: { timeout: HEALTH_TIMEOUT_MS, steady: 0 } },
      { project: 'foo', sites: [] },
      options,
    );
  let work: (options: ActionOptions) => Promise<unknown> = waitForHealth;
  const handler = runStepHandler({
    actions: { run: (_action, options) => work(options), undo: async () => undefined },
    fences: { pass: async () => undefined },
    faults: { reach: async () => undefined },
    turns: createStepTurns(),
    interruptionOf: () => lease.interruption,
    watch: () => undefined,
  });
  async function run(action: object, stepWork: typeof work = waitForHealth): Promise<void> {
    work = stepWork;
    const request = { app: 'foo', fence: 1, operationId: 'o', action: JSON.stringify(action), result: '' };
    const context = { signal, caller: { name: 'n', role: 'peer' } } as const;
    for await (const { detail } of handler(request as StepRequest__Output, context))
      if (detail) details.push(detail);
  }
  const freeze = () => {
    lease.interruption = { since: Date.now(), isKilled: false };
  };
  const thaw = () => {
    lease.interruption = { since: 0, isKilled: false, ...lease.interruption, until: Date.now() };
  };
  return { container, others, engine, lease, details, run, freeze, thaw };
}

describe('while the lease has frozen the app', () => {
  it('a step that uses its containers waits, and reports why', async () => {
    const { details, run, freeze, thaw } = createNode();
    freeze();
    const running = run(START, async ({ report }) => report('started'));
    await expect.poll(() => details).toEqual([WAITING]);
    thaw();
    await running;
    expect(details).toEqual([WAITING, 'the app continues', 'started']);
  });

  it('any other step runs', async () => {
    const { details, run, freeze } = createNode();
    freeze();
    await run({ kind: 'keep', volumes: [] }, async ({ report }) => report('kept'));
    expect(details).toEqual(['kept']);
  });
});

describe('the health timeout does not count', () => {
  type TestNode = ReturnType<typeof createNode>;
  it.each<[string, (node: TestNode) => Promise<void>]>([
    [
      'a freeze',
      async ({ freeze, thaw }) => {
        freeze();
        await delay(2 * HEALTH_TIMEOUT_MS);
        thaw();
      },
    ],
    ['a pause of the machine', async () => pauseProcess(1_600)],
  ])('%s', async (_, interrupt) => {
    const node = createNode();
    async function startSlowly(): Promise<void> {
      await expect.poll(() => node.details, { interval: 5 }).toEqual(['waiting for foo-db-1']);
      await interrupt(node);
      await delay(120); // The delay is intended: the app finishes its startup, and is polled meanwhile.
      node.container.health = 'healthy';
    }
    const [outcome] = await Promise.allSettled([node.run(HEALTH), startSlowly()]);
    expect(outcome).toEqual({ status: 'fulfilled' });
  });
});

describe('a dependency that Docker has marked as unhealthy', () => {
  async function startDependent(thawedAgoMs: number): Promise<string[]> {
    const { container, others, engine, lease, run } = createNode({
      health: 'unhealthy',
      healthTimeoutMs: 10_000,
    });
    others.push({ ...container, id: 'web', service: 'web', state: 'created' });
    lease.interruption = { since: 0, until: Date.now() - thawedAgoMs, isKilled: false };
    const conditions = new Map([
      ['web', [{ service: 'db', condition: 'service_healthy', required: true } as const]],
    ]);
    const started: string[] = [];
    const start = async (next: readonly Container[]) => void started.push(...next.map(({ id }) => id));
    const options = { project: 'foo', only: undefined, conditions, timeoutMs: 5_000, start };
    await run(START, () => startWhenConditionsAreMet(engine, options, signal));
    return started;
  }

  it('is checked again after a freeze', async () => {
    expect(await startDependent(100)).toEqual(['db', 'web']);
  });

  it('fails the step if it has had the time to recover', async () => {
    await expect(startDependent(20_000)).rejects.toThrow(/^Service db, on which others depend, is unhealthy/);
  });
});

describe('the error for a container that has exited', () => {
  const killed = { state: 'exited', exitCode: 137 };

  it('names the lease, if it killed the app during the start', async () => {
    const { lease, run } = createNode(killed);
    await run(START, async () => {
      lease.interruption = { since: Date.now(), until: Date.now(), isKilled: true };
    });
    await expect(run(HEALTH)).rejects.toMatchObject({
      message: expect.stringMatching(
        /^covey killed the app's containers, because .* failover lease .* foo-db-1 exited/,
      ),
      hint: expect.stringContaining('The node was overloaded, paused or cut off'),
    });
  });

  it('gives the reason, if covey stopped the app during a move', async () => {
    const { lease, run } = createNode({ state: 'exited', exitCode: 143 });
    lease.interruption = { since: Date.now(), isKilled: true, reason: "Consul's leader is unreachable" };
    await expect(run(HEALTH)).rejects.toMatchObject({
      message: expect.stringContaining("because Consul's leader is unreachable."),
      hint: expect.not.stringContaining('release'),
    });
  });

  it('blames the release, if the interruption was over before the start', async () => {
    const { lease, run } = createNode({ state: 'exited', exitCode: 1 });
    lease.interruption = { since: 0, until: Date.now() - 1, isKilled: true };
    await run(START, async () => undefined);
    await expect(run(HEALTH)).rejects.toMatchObject({ hint: 'Fix the release and deploy again.' });
  });

  it.each<[string, Partial<Container>, string]>([
    ["the node's memory", { outOfMemory: { hasLimit: false } }, 'because the node ran out of memory'],
    ['its memory limit', { outOfMemory: { hasLimit: true } }, 'because it reached its memory limit'],
    ['the OOM killer, which Docker may not notice', {}, 'SIGKILL, which the kernel sends'],
  ])('names %s', async (_, state, cause) => {
    await expect(createNode({ ...killed, ...state }).run(HEALTH)).rejects.toMatchObject({
      message: expect.stringContaining(cause),
      hint: expect.not.stringContaining('release'),
    });
  });
});
