import { once } from 'node:events';
import { describe, expect, it, onTestFinished } from 'vitest';
import { identify } from '../../../../src/app/identity.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { ContainerStatus } from '../../../../src/generated/covey/v1/ContainerStatus.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { DestroyRequest__Output } from '../../../../src/generated/covey/v1/DestroyRequest.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { destroyHandler } from '../../../../src/handlers/apps/destroy.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import type { CallContext, RpcHandlers } from '../../../../src/rpc/handler.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import { fakeContext, type TestContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { logger, startServer } from '../../peer/support.ts';

const repo = 'https://git.example.com/shop';
const { name: app } = identify(repo, 'main');
const call: CallContext = { signal: new AbortController().signal, caller: { name: 'alice', role: 'admin' } };
const common = { repo, branch: 'main', requestId: '', planOnly: true, wait: false };

const OPERATIONS = {
  'a manual failover': (deps: TestContext) => {
    const request = { ...common, master: 'n2', slave: '', fromReplica: true };
    return deployHandler(deps)(request as DeployRequest__Output, call);
  },
  'destroy --lost': (deps: TestContext) =>
    destroyHandler(deps)({ ...common, lost: true } as DestroyRequest__Output, call),
};

const withContainer =
  (container: ContainerStatus): RpcHandlers['Peer']['Observe'] =>
  async () => ({ name: 'n1', containers: [{ app, name: 'shop-db-1', ...container }] });

describe.each(Object.entries(OPERATIONS))('%s, if Consul reports the master as failed', (_, operation) => {
  /**
   * Runs the operation against a master n1 whose peer responds with `observe`, or is down without
   * it. The result is "allowed" if the operation gets as far as its plan or its first step.
   * @param movesLate the app's master is n3 until the operation has the app's lock
   */
  async function run(observe: RpcHandlers['Peer']['Observe'] | undefined, { movesLate = false } = {}) {
    const master = await startServer(undefined, { Peer: { ...(observe && { Observe: observe }) } });
    const channels = createPeerChannels({ tls: undefined });
    onTestFinished(async () => {
      channels.close();
      if (observe) await master.stop(0);
    });
    if (!observe) await master.stop(0);
    const kv = fakeKv();
    const record = { repo_url: repo, branch: 'main', deploy_id: 'd', master: 'n1', slave: 'n2' };
    kv.write(`app/${app}`, JSON.stringify({ ...record, ...(movesLate && { master: 'n3' }) }));
    let isLocked = false;
    const firstStep = new CoveyError('failed', 'The test ends at the first step.');
    const deps = fakeContext({
      node: 'n2',
      logger,
      kv,
      deployRoot: '/deploy',
      observer: joinObservers([], logger),
      timeouts: { undo: 1_000 },
      members: async () =>
        ['n1', 'n2', 'n3'].map((name) => ({ name, state: name === 'n2' ? 'alive' : 'failed' })),
      acquire: async () => {
        isLocked = true;
        kv.write(`app/${app}`, JSON.stringify(record));
        return { signal: call.signal, fence: 1, guard: {}, release: async () => undefined };
      },
      peer: createPeerClients({
        channels,
        port: master.port,
        address: async (node) => (node === 'n1' ? '127.0.0.1' : undefined),
      }),
      performerFor: () => ({ run: () => Promise.reject(firstStep), undo: async () => undefined }),
    });
    const result = await Array.fromAsync(operation(deps)).then(
      () => 'allowed',
      (error: CoveyError) => (error.message.includes(firstStep.message) ? 'allowed' : error),
    );
    return { result, isLocked };
  }

  const refusal = {
    code: 'refused',
    message: expect.stringContaining(`${app} is still running on its master n1`),
    hint: expect.stringMatching(/docker restart covey-consul.*docker stop shop-db-1/),
  };

  it.each(['running', 'restarting', 'paused'])(
    'is refused before it takes the lock if a container is %s there',
    async (state) => {
      expect(await run(withContainer({ state }))).toMatchObject({ result: refusal, isLocked: false });
    },
  );

  it('is refused if the app moved to that master while the operation waited for the lock', async () => {
    const outcome = await run(withContainer({ state: 'running' }), { movesLate: true });
    expect(outcome).toMatchObject({ result: refusal, isLocked: true });
  });

  it.each([
    ['the app is stopped there', withContainer({ state: 'exited' })],
    ['only another app runs there', withContainer({ state: 'running', app: 'blog_main.12345' })],
    ['its peer returns an error', () => Promise.reject(new CoveyError('unavailable', 'Not ready.'))],
    ['its peer is down', undefined],
  ])('is allowed if %s', async (_, observe) => {
    expect((await run(observe)).result).toBe('allowed');
  });

  it('waits only once, for 2 s, for a peer that does not respond', async () => {
    const waits: Promise<number>[] = [];
    const { result } = await run(async (_, { signal }) => {
      const startedAt = performance.now();
      const wait = once(signal, 'abort').then(() => performance.now() - startedAt);
      waits.push(wait);
      await wait;
      return {};
    });
    expect(result).toBe('allowed');
    expect(waits).toHaveLength(1);
    // The default deadline of a call is 10 s. The margin is for a busy machine.
    expect(await waits[0]).toBeLessThan(5_000);
  });
});
