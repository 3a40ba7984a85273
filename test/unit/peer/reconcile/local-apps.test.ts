import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decideReconciliation } from '../../../../src/peer/reconcile/decide.ts';
import {
  appNamesToReconcile,
  buildReconcileSituation,
  createLocalAppTest,
  scanLocalResources,
} from '../../../../src/peer/reconcile/inspect.ts';
import { app, container, loopDeps, view } from './loop-fixture.ts';

const balanced = { nodes: ['n1', 'n2'], services: ['web'], hosts: [] };

const anyState = fc.record({
  master: fc.constantFrom('n1', 'n2'),
  slave: fc.constantFrom(null, 'n1', 'n3'),
  placement: fc.constantFrom({}, { balanced }),
  containers: fc.constantFrom([], [container('web', 'ab')], [container('web', 'other')]),
  volumes: fc.constantFrom([], ['ab_data']),
  releaseDirs: fc.constantFrom([], ['/deploy/a_b-old']),
});

it('every app that a pass skips would be settled', async () => {
  let skipped = 0;
  const check = fc.property(anyState, async ({ master, slave, placement, ...onNode }) => {
    const current = view(app('a_b', master, { slave, commit: 'c', volumes: ['ab_data'], ...placement }));
    const deps = loopDeps({
      engine: { containers: async () => onNode.containers },
      store: { list: async () => onNode.volumes },
      deployments: async () => () => onNode.releaseDirs,
      releases: { isHere: async () => false },
    });
    const local = await scanLocalResources(deps, { view: current, signal: new AbortController().signal });
    const isLocal = createLocalAppTest('n1', current, local);
    const loopState = { isBoot: false, isCurrent: true, isDue: false, inBackOff: new Set<never>() };
    for (const name of appNamesToReconcile(current, local).filter((each) => !isLocal(each))) {
      const situation = await buildReconcileSituation(deps, { view: current, local, name }, loopState);
      expect(decideReconciliation(situation)).toEqual({ verdict: 'settled' });
      skipped += 1;
    }
  });
  await fc.assert(check, { numRuns: 2_000 });
  expect(skipped).toBeGreaterThan(0);
});
