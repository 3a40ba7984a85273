import { expect, it } from 'vitest';
import { loadHistory } from '../../../../src/engine/operations/log.ts';
import { reportInterruptions } from '../../../../src/handlers/failover/interruptions.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { record } from '../../engine/planner/cases.ts';

const { signal } = new AbortController();

it.each(['get', 'transaction'])(
  'records a pause once if a change of the leader loses the response to a %s',
  async (method) => {
    const kv = fakeKv();
    kv.write('app/shop', JSON.stringify(record({ master: 'n1' }, 'first')));
    let calls = 0;
    const failingOnce = async (...args) => {
      const result = await kv[method](...args);
      if (++calls === 1) throw new CoveyError('unavailable', 'rpc error making call: EOF');
      return result;
    };
    const interruptions = { changes: () => [new Map([['shop', { since: 1, until: 2, isKilled: false }]])] };
    const deps = {
      node: 'n1',
      logger: createLogger({ level: 'silent' }),
      gossip: { publish: () => undefined },
    };
    await reportInterruptions({ ...deps, kv: { ...kv, [method]: failingOnce }, interruptions }, signal);
    await expect.poll(() => calls, { timeout: 10_000 }).toBeGreaterThan(1);
    expect(await loadHistory(kv, 'shop', signal)).toMatchObject([{ operation: 'lease expired' }]);
  },
);
