import { describe, expect, it } from 'vitest';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import type { ClusterView } from '../../../src/cluster/view.ts';

const view = (apps: Record<string, number>): ClusterView => ({
  apps: Object.entries(apps).map(([name, index]) => ({ name, index, error: 'not read here' })),
  maintenance: new Set(),
  members: [],
});
const forever = new AbortController().signal;

describe('createServedRoutes', () => {
  it('resolves a waiter once its generation is applied, and not before', async () => {
    const served = createServedRoutes();
    let isResolved = false;
    const waiting = served.await('a', 7, forever).then(() => {
      isResolved = true;
    });
    served.applied(view({ a: 6 }), []);
    await Promise.resolve();
    expect(isResolved).toBe(false);
    served.applied(view({ a: 8 }), []);
    await waiting;
  });

  it('treats a hold as a generation, but an open hold only once its record has arrived', async () => {
    const served = createServedRoutes();
    const hold = { node: 'n2', from: 'n1', operation: 'r', state: 'held' as const, index: 7 };
    const open = { ...hold, state: 'open' as const, index: 9 };
    served.applied({ ...view({ a: 5 }), holds: new Map([['a', hold]]) }, []);
    expect(await served.await('a', 7, forever)).toBe('');
    let isServed = false;
    const waiting = served.await('a', 9, forever).then(() => {
      isServed = true;
    });
    served.applied({ ...view({ a: 5 }), holds: new Map([['a', open]]) }, []);
    await Promise.resolve();
    expect(isServed).toBe(false);
    served.applied({ ...view({ a: 9 }), holds: new Map([['a', open]]) }, []);
    await waiting;
  });

  it("returns the errors of the app's quarantined parts", async () => {
    const served = createServedRoutes();
    served.applied(view({ a: 7, b: 7 }), [{ app: 'a', part: 'caddy', error: 'unknown directive' }]);
    expect(await served.await('a', 7, forever)).toBe('unknown directive.');
    expect(await served.await('b', 7, forever)).toBe('');
  });

  it('resolves generation 0 once an applied view no longer has the app', async () => {
    const served = createServedRoutes();
    const waiting = served.await('a', 0, forever);
    served.applied(view({ a: 3 }), []);
    served.applied(view({}), []);
    expect(await waiting).toBe('');
  });

  it('rejects a waiter if its signal aborts', async () => {
    const controller = new AbortController();
    const waiting = createServedRoutes().await('a', 1, controller.signal);
    controller.abort(new Error('enough'));
    await expect(waiting).rejects.toThrow('enough');
  });
});
