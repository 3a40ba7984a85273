import { expect, it } from 'vitest';
import { createLocalRevisions } from '../../../src/cluster/served.ts';
import type { ClusterView } from '../../../src/cluster/view.ts';

const view = (): ClusterView => ({ apps: [], maintenance: new Set(), members: [] });
const signal = () => AbortSignal.timeout(5_000);

it('a local change is served once a view that contains it is applied, not by an older view', async () => {
  const revisions = createLocalRevisions();
  const [before, after] = [view(), view()];
  revisions.mark(before);
  revisions.begin();
  let isServed = false;
  const waiting = revisions.served(signal()).then(() => {
    isServed = true;
  });
  revisions.applied(before);
  revisions.mark(after);
  await Promise.resolve();
  expect(isServed).toBe(false);
  revisions.applied(after);
  await waiting;
  // An older view that is applied late does not reset the progress.
  revisions.applied(before);
  await revisions.served(signal());
});

it('waiting for a local change rejects if the signal aborts', async () => {
  const revisions = createLocalRevisions();
  revisions.begin();
  await expect(revisions.served(AbortSignal.abort(new Error('enough')))).rejects.toThrow('enough');
});
