import { describe, expect, it } from 'vitest';
import type { Member } from '../../../../src/consul/members.ts';
import { forgetHandler, removeNodeHandler } from '../../../../src/handlers/nodes/leave.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const caller = { name: 'alice', role: 'operator' } as const;
const call: CallContext = { signal: new AbortController().signal, caller };
const member = (name: string, state: Member['state'] = 'alive'): Member => ({
  name,
  state,
  address: '',
  server: true,
});

/** A peer's successive responses to Forget for node4. The last one repeats. */
type Responses = (boolean | Error)[];

/**
 * Simulates node1 removing node4, while node5 has failed. `calls` counts the Forget calls per node.
 * `localState` is node4's state in node1's member list, or null if node1 no longer lists it.
 */
function cluster(responses: Record<string, Responses>, localState: Member['state'] | null = 'left') {
  const calls: Record<string, number> = {};
  const live = Object.keys(responses).map((name) => member(name));
  const deps = {
    node: 'node1',
    logger: createLogger({ level: 'silent' }),
    members: async () => [
      ...live,
      member('node5', 'failed'),
      ...(localState ? [member('node4', localState)] : []),
    ],
    kv: { list: async () => [] },
    peer: fakePeers({
      Forget: async (at, { node }, { signal }) => {
        expect(node).toBe('node4');
        signal.throwIfAborted();
        const count = calls[at] ?? 0;
        calls[at] = count + 1;
        const response = responses[at]?.[Math.min(count, responses[at].length - 1)];
        if (response instanceof Error) throw response;
        return { listed: response };
      },
    }),
    timeouts: { acknowledge: 1_000 },
  };
  const world = fakeContext(deps);
  const remove = (context = call) => removeNodeHandler(world)({ node: 'node4' }, context);
  return { calls, remove, world };
}

describe('removing a node that has left', () => {
  it('calls each live node until it no longer lists the node', async () => {
    const { calls, remove } = cluster({
      node1: [true, false],
      node2: [true, true, true, false],
      node3: [false],
    });
    expect(await remove()).toEqual({ node: 'node4' });
    expect(calls).toEqual({ node1: 2, node2: 4, node3: 1 });
  });

  it('retries a peer that is briefly unreachable, even if it is the only one that lists the node', async () => {
    const unreachable = new CoveyError('unavailable', 'node3 does not answer');
    const responses = { node1: [false], node2: [false], node3: [unreachable, true, false] };
    expect(await cluster(responses, null).remove()).toEqual({ node: 'node4' });
  });

  it('fails with not-found if no node lists it', async () => {
    await expect(cluster({ node1: [false], node2: [false] }, null).remove()).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no node node4.',
    });
  });

  it('times out with the nodes that may still list it and a hint', async () => {
    const unreachable = new CoveyError('unavailable', 'no route');
    const { world, remove } = cluster({ node1: [false], node2: [true], node3: [unreachable] });
    world.timeouts.acknowledge = 10;
    await expect(remove()).rejects.toMatchObject({
      code: 'timeout',
      message:
        'node4 may still be on the member list of node2, node3. node2: Consul still lists the node. node3: no route.',
      hint: 'Run the command again when `covey node list` shows that these peers are reachable. Otherwise, the entry expires after a day.',
    });
  });

  it('stops when the caller cancels', async () => {
    const controller = new AbortController();
    const { world, remove } = cluster({ node1: [true] });
    world.timeouts.acknowledge = 60_000;
    const removing = remove({ signal: controller.signal, caller });
    controller.abort(new CoveyError('cancelled', 'Ctrl-C'));
    await expect(removing).rejects.toMatchObject({ message: 'Ctrl-C' });
  });
});

describe('the Forget call', () => {
  /**
   * Simulates a peer whose Consul agent lists node4 in `state`. `onRemove` runs when the node is
   * removed, and returns its next state.
   */
  function peer(state: Member['state'] | undefined, onRemove: () => Member['state'] | undefined) {
    let now = state;
    let count = 0;
    const forget = forgetHandler({
      members: async () => (now === undefined ? [] : [member('node4', now)]),
      membership: {
        remove: async (node, { forget: off }) => {
          expect([node, off]).toEqual(['node4', true]);
          count += 1;
          now = undefined;
          now = onRemove();
        },
      },
    });
    return { forgetNode: () => forget({ node: 'node4' }, call), removals: () => count };
  }

  it.each<[string, Member['state'] | undefined, boolean, number]>([
    ['removes a node that has left from the local Consul agent', 'left', true, 1],
    ['removes a failed node from the local Consul agent', 'failed', true, 1],
    ['does nothing for a node that is not listed', undefined, false, 0],
    ['reports a live node as listed and does not remove it', 'alive', true, 0],
  ])('%s', async (_, state, listed, removals) => {
    const world = peer(state, () => undefined);
    expect(await world.forgetNode()).toEqual({ listed });
    expect(world.removals()).toBe(removals);
  });

  it("ignores Consul's error if the node is already gone, and otherwise rethrows it", async () => {
    const refuse = () => {
      throw new CoveyError('denied', 'No node found');
    };
    expect(await peer('left', refuse).forgetNode()).toEqual({ listed: true });
    let state: Member['state'] | undefined = 'left';
    const forget = forgetHandler({
      members: async () => (state === undefined ? [] : [member('node4', state)]),
      membership: { remove: async () => refuse() },
    });
    await expect(forget({ node: 'node4' }, call)).rejects.toMatchObject({ code: 'denied' });
    state = undefined;
    expect(await forget({ node: 'node4' }, call)).toEqual({ listed: false });
  });
});
