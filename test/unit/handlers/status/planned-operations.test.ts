import { expect, it } from 'vitest';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ct: { web: 'web-1' } });

/** Returns the problems of two apps that are not running, of which `shop` is locked. */
async function problems(operation: string, { coordinator = 'n1', down = '' } = {}) {
  const nodes = ['n1', 'n2'].map((name) => ({ name, reachable: name !== down }));
  const running = { node: coordinator, operation, requestId: 'r', since: '' };
  const memory = fakeMemory({
    nodes,
    records: { shop: record, blog: record },
    operations: { shop: { running } },
  });
  return identities((await statusFrom(memory)).details);
}

it.each(['deploy', 'restart', 'restore', 'rollback'])(
  'a %s hides only the downtime of its own app',
  async (kind) => {
    expect(await problems(kind)).toEqual(['app-not-running blog n1']);
  },
);

it.each(['recover', 'replica', 'leave'])('the background operation %s hides no problem', async (kind) => {
  expect(await problems(kind)).toContain('app-not-running shop n1');
});

it('the lock of a lost coordinator hides no problem', async () => {
  expect(await problems('deploy', { coordinator: 'n2', down: 'n2' })).toContain('app-not-running shop n1');
});
