import { expect, it } from 'vitest';
import { createRevisions } from '../../../src/cluster/served.ts';
import type { View } from '../../../src/cluster/view.ts';

const view = (): View => ({ apps: [], maintenance: new Set(), members: [] });
const signal = () => AbortSignal.timeout(5_000);

it('a local change is served once a view that contains it is applied, not by an older view', async () => {
  const revisions = createRevisions();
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
  const revisions = createRevisions();
  revisions.begin();
  await expect(revisions.served(AbortSignal.abort(new Error('enough')))).rejects.toThrow('enough');
});
