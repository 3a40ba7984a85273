import { expect, it, vi } from 'vitest';
import { viewOf } from '../../../../../src/cluster/view.ts';
import { cordonHandler, removeDepartedCordons } from '../../../../../src/handlers/nodes/placement/cordon.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakeMemory } from '../../../../support/memory.ts';

const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' as const } };

function cluster() {
  const kv = fakeKv();
  const members = (['alive', 'failed', 'left'] as const).map((state) => ({
    name: state,
    address: '127.0.0.1',
    state,
    server: true,
  }));
  const view = () => viewOf({ apps: [], maintenance: [], members, cordons: [...kv.entries.values()] });
  const deps = fakeContext({
    kv,
    members: async () => members,
    memory: { ...fakeMemory({ members }), view },
  });
  return {
    kv,
    deps,
    set: (node: string, cordon: string) => cordonHandler(deps)({ node, cordon }, call),
    cordons: () => Object.fromEntries(view().cordons ?? []),
  };
}

it("a drain does not weaken an operator's cordon, and lifting removes either kind", async () => {
  const { set, cordons } = cluster();
  await set('failed', 'drained');
  expect(await set('alive', 'cordoned')).toMatchObject({ changed: true });
  expect(await set('alive', 'drained')).toMatchObject({ cordon: 'cordoned', changed: false });
  expect(cordons()).toEqual({ alive: 'cordoned', failed: 'drained' });
  for (const node of ['alive', 'failed']) await set(node, 'none');
  expect(cordons()).toEqual({});
});

it("the end of a drain returns a node to DNS, and keeps an operator's cordon", async () => {
  const { kv, set, cordons } = cluster();
  await set('failed', 'drained');
  await set('alive', 'cordoned');
  kv.write('covey/withdrawn/alive', '{}');
  for (const node of ['alive', 'failed']) await set(node, 'undrained');
  expect([...kv.entries.keys()]).toEqual(['covey/cordons/alive']);
  expect(cordons()).toEqual({ alive: 'cordoned' });
});

it.each([
  ['../other', 'cordoned', 'not-found'],
  ['left', 'cordoned', 'not-found'],
  ['alive', '', 'invalid'],
])('rejects the node "%s" with the cordon "%s"', async (node, cordon, code) => {
  const { set, cordons } = cluster();
  await expect(set(node, cordon)).rejects.toMatchObject({ code });
  expect(cordons()).toEqual({});
});

it('deletes the cordon of a node that has left, but not of one that is down', async () => {
  const { kv, deps, cordons } = cluster();
  for (const node of ['failed', 'left']) kv.write(`covey/cordons/${node}`, 'drained');
  const stop = new AbortController();
  const running = removeDepartedCordons(deps, stop.signal);
  await vi.waitFor(() => expect(cordons()).toEqual({ failed: 'drained' })).finally(() => stop.abort());
  await running;
});
