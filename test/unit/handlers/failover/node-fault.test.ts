import { tmpdir } from 'node:os';
import { expect, it } from 'vitest';
import { watchNodeFault } from '../../../../src/handlers/failover/node-fault.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

/** Returns the reported faults with their times, for two minutes in which each check takes `checkMs`. */
async function watch(ping: (now: number) => Promise<void>, { isStopped = false, checkMs = 2_000 } = {}) {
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
      isDockerStopped: () => isStopped,
      storeRoot: tmpdir(),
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
  expect(await watch(hang)).toEqual(['0 none', '12 docker']);
});

it('reports a Docker that is down, until it is back', async () => {
  expect(await watch(refuseUntil(40_000))).toEqual(['0 none', '12 docker', '42 none']);
});

it('ignores a quick restart of Docker, and a deliberate stop of any length', async () => {
  expect(await watch(refuseUntil(8_000))).toEqual(['0 none']);
  expect(await watch(hang, { isStopped: true })).toEqual(['0 none']);
});

it('gives Docker more time if the peer is slow too', async () => {
  expect(await watch(refuseUntil(40_000), { checkMs: 10_000 })).toEqual(['0 none']);
});
