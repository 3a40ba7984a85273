import { expect, it } from 'vitest';
import { watchNodeFault } from '../../../../src/handlers/failover/node-fault.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StoreCondition } from '../../../../src/volumes/store-probe.ts';

interface Machine {
  dockerState?: 'stopped' | 'crashed';
  checkMs?: number;
  store?: (now: number) => StoreCondition;
  isFull?: (now: number) => boolean;
}

/** Returns the reported faults with their times, for two minutes in which each check takes `checkMs`. */
async function watch(ping: (now: number) => Promise<void>, machine: Machine = {}) {
  const { dockerState, checkMs = 2_000, store = () => 'working', isFull = () => false } = machine;
  const finished = new AbortController();
  const reports: string[] = [];
  let now = 0;
  const sleep = async () => {
    await new Promise(setImmediate);
    now += checkMs;
    if (now > 120_000) finished.abort();
  };
  await watchNodeFault(
    {
      docker: { ping: () => ping(now) },
      dockerState: () => dockerState,
      probeStore: () => store(now),
      isStoreFull: () => isFull(now),
      onChange: (fault) => reports.push(`${now / 1_000} ${fault?.part ?? 'none'}`),
      time: { now: () => now, sleep },
      logger: { error: () => undefined, info: () => undefined },
    },
    finished.signal,
  );
  return reports;
}

const hang = () => new Promise<void>(() => undefined);
const refuseUntil = (end: number) => async (now: number) => {
  if (now < end) throw new CoveyError('unavailable', 'Cannot connect to Docker.');
};

it('reports a Docker that hangs', async () => {
  expect(await watch(hang)).toEqual(['0 none', '30 docker']);
});

it('reports a Docker that is down, until it is back', async () => {
  expect(await watch(refuseUntil(40_000))).toEqual(['0 none', '30 docker', '42 none']);
});

it('ignores a Docker that is slow or restarts, and a deliberate stop of any length', async () => {
  expect(await watch(refuseUntil(26_000))).toEqual(['0 none']);
  expect(await watch(hang, { dockerState: 'stopped' })).toEqual(['0 none']);
});

it('reports a Docker that has crashed sooner, unless systemd restarts it', async () => {
  expect(await watch(refuseUntil(Infinity), { dockerState: 'crashed' })).toEqual(['0 none', '12 docker']);
  expect(await watch(refuseUntil(8_000), { dockerState: 'crashed' })).toEqual(['0 none']);
});

it('gives Docker more time if the peer is slow too', async () => {
  expect(await watch(refuseUntil(40_000), { checkMs: 10_000 })).toEqual(['0 none']);
});

const respond = async () => undefined;
const stallUntil = (end: number) => (now: number) => (now > 0 && now <= end ? 'stalled' : 'working');

it('reports a store that has hung for 30 s, until it recovers', async () => {
  expect(await watch(respond, { store: stallUntil(60_000) })).toEqual(['0 none', '30 store', '62 none']);
});

it('ignores a store that stalls for 24 s again and again', async () => {
  const store = (now: number) => (now % 26_000 === 0 ? 'working' : 'stalled');
  expect(await watch(respond, { store })).toEqual(['0 none']);
});

it('reports a read-only store at once', async () => {
  expect(await watch(respond, { store: () => 'read-only' })).toEqual(['0 store']);
});

it('reports a store that stays full, but not one that is full for a moment', async () => {
  expect(await watch(respond, { isFull: (now) => now > 0 })).toEqual(['0 none', '20 space']);
  expect(await watch(respond, { isFull: (now) => now < 12_000 })).toEqual(['0 none']);
});
