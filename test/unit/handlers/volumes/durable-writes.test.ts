import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import {
  createDurableWrites,
  MAX_WAIT_MS,
  MAX_WAITING_RESPONSES,
  ROUND_WAIT_MS,
} from '../../../../src/handlers/volumes/rounds/durable-writes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const world = {
    slave: 'node2',
    index: 1,
    mode: 'on',
    failover: true,
    isMaster: true,
    wasMoved: false,
    isSlaveAlive: true,
    isConsulUp: true,
    isReplicated: true,
    /** The slave that the promise in Consul names. */
    promise: undefined as string | undefined,
    consulWrites: 0,
  };
  const change = async (promise: string | undefined) => {
    if (!world.isConsulUp) throw new CoveyError('unavailable', 'Consul has no leader.');
    Object.assign(world, { promise, consulWrites: world.consulWrites + 1 });
  };
  const writes = createDurableWrites({
    app: 'shop',
    current() {
      const durable =
        world.mode === 'off' ? undefined : { strict: world.mode === 'strict', paths: [], except: [] };
      const goal = { replica: true, failover: world.failover, durable };
      const record = { slave: world.slave, volumes: ['db'], protection_goal: goal } as unknown as AppRecord;
      return world.isMaster ? { record, index: world.index } : undefined;
    },
    canReplicate: () => world.isSlaveAlive,
    isStillReplicated: async () => world.isReplicated,
    confirmAfterMove: async () => world.wasMoved,
    promises: { give: (_, slave) => change(slave), withdraw: () => change(undefined) },
    onDue: () => undefined,
    onStateChange: () => undefined,
    onConfirmed: () => undefined,
    logger: { info: () => undefined, warn: () => undefined },
  });
  const group = () => ({
    app: 'shop',
    index: 1,
    volumes: ['db'],
    to: world.slave,
    every: 30_000,
    isSet: true,
  });
  const begin = () => writes.begin(group());
  return {
    world,
    writes,
    begin,
    round: () => begin()({ bytes: 1 }),
    isDue: () => writes.dueAt(group()) <= Date.now(),
    /** Returns a function that advances the time, and returns the answer so far. */
    respond(signal = new AbortController().signal) {
      let answer: boolean | undefined;
      void writes.confirm(signal).then((result) => {
        answer = result;
      });
      return async (ms = 0) => {
        await vi.advanceTimersByTimeAsync(ms);
        return answer;
      };
    },
  };
}

async function setUpActive(changes = {}) {
  const app = setUp();
  Object.assign(app.world, changes);
  await app.round();
  expect([app.writes.state(), app.world.promise, app.isDue()]).toEqual(['active', 'node2', false]);
  return app;
}

describe('a response', () => {
  it('waits for a round that has started after it, and shares that round without a write to Consul', async () => {
    const { begin, respond, round, isDue, world } = await setUpActive();
    const end = begin();
    const responses = [respond(), respond()];
    await end({ bytes: 1 });
    expect([await responses[0]?.(), isDue()]).toEqual([undefined, true]);
    await round();
    expect([await responses[0]?.(), await responses[1]?.(), world.consulWrites]).toEqual([true, true, 1]);
  });

  it('is not confirmed by a failed round, or by one that a failover would not use', async () => {
    const { begin, respond, round, isDue, world } = await setUpActive();
    const response = respond();
    await begin()(null);
    world.isReplicated = false;
    await round();
    expect([await response(), isDue()]).toEqual([undefined, true]);
  });

  it('is rejected after a failover, and confirmed after a move or if the setting is turned off', async () => {
    for (const [change, expected] of [
      [{ isMaster: false }, false],
      [{ isMaster: false, wasMoved: true }, true],
      [{ mode: 'off' }, true],
    ] as const) {
      const { respond, writes, world } = await setUpActive();
      const response = respond();
      Object.assign(world, change);
      writes.review();
      expect(await response()).toBe(expected);
    }
  });

  it('is rejected beyond the limit, until a client disconnects', async () => {
    const { respond } = await setUpActive();
    const client = new AbortController();
    respond(client.signal);
    for (let count = 1; count < MAX_WAITING_RESPONSES; count++) respond();
    expect(await respond()()).toBe(false);
    client.abort();
    expect(await respond()()).toBeUndefined();
  });
});

describe('the promise', () => {
  it('is withdrawn before a write is confirmed without the slave', async () => {
    const { respond, writes, world } = await setUpActive();
    const response = respond();
    expect([await response(ROUND_WAIT_MS - 1), world.promise]).toEqual([undefined, 'node2']);
    expect([await response(1), world.promise, writes.state()]).toEqual([true, undefined, 'suspended']);
    expect([await respond()(), world.consulWrites]).toEqual([true, 2]);
  });

  it('is withdrawn at once if the slave is known to be down', async () => {
    const { respond, world } = await setUpActive();
    world.isSlaveAlive = false;
    expect([await respond()(), world.promise]).toEqual([true, undefined]);
  });

  it('returns only with a round that has started after the last write that did not wait', async () => {
    const { begin, respond, round, isDue, writes, world } = await setUpActive();
    const endOfSlowRound = begin();
    await respond()(ROUND_WAIT_MS);
    await endOfSlowRound({ bytes: 1 });
    expect(writes.state()).toBe('suspended');
    await round();
    expect([writes.state(), world.promise, isDue()]).toEqual(['starting', undefined, true]);
    const response = respond();
    expect(await response()).toBeUndefined();
    await round();
    expect([writes.state(), world.promise, await response()]).toEqual(['active', 'node2', true]);
  });

  it('names a new slave only after a round to it', async () => {
    const { round, writes, world } = await setUpActive();
    Object.assign(world, { slave: 'node3', index: 2 });
    expect([writes.state(), world.promise]).toEqual(['starting', 'node2']);
    await round();
    expect([writes.state(), world.promise]).toEqual(['active', 'node3']);
  });

  it('stays in strict mode, and is withdrawn if that mode ends during the suspension', async () => {
    const { respond, writes, world } = await setUpActive({ mode: 'strict' });
    expect(await respond()(ROUND_WAIT_MS)).toBe(false);
    expect([writes.admits(), await respond()(), world.promise]).toEqual([false, false, 'node2']);
    Object.assign(world, { mode: 'on', index: 2 });
    expect([writes.admits(), await respond()(ROUND_WAIT_MS), world.promise]).toEqual([true, true, undefined]);
  });
});

describe('without Consul', () => {
  it('a round still confirms a response', async () => {
    const { respond, round, world } = setUp();
    world.isConsulUp = false;
    const response = respond();
    await round();
    expect(await response()).toBe(true);
  });

  it.each([
    [true, false],
    [false, true],
  ])('and the slave, if automatic failover is %s, the answer is %s', async (failover, expected) => {
    const { respond, world } = await setUpActive({ failover });
    world.isConsulUp = false;
    expect(await respond()(MAX_WAIT_MS)).toBe(expected);
  });
});
