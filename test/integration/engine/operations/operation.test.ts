import { describe, expect, it } from 'vitest';
import { identify } from '../../../../src/app/identity.ts';
import { JOURNAL_PREFIX } from '../../../../src/app/keys.ts';
import { createLocks } from '../../../../src/consul/lock.ts';
import { type AppOperation, runOperation } from '../../../../src/engine/operations/operation.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { DestroyRequest__Output } from '../../../../src/generated/covey/v1/DestroyRequest.ts';
import { obtainRelease } from '../../../../src/handlers/apps/deploy/obtain.ts';
import { destroyHandler } from '../../../../src/handlers/apps/destroy.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { consul, kv, useConsul } from '../../../support/consul-fixture.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';
import { mortalCoordinator } from '../../handlers/mortal-coordinator.ts';

const APP = 'foo_master.12345';
const COMMIT = '0123456789012345678901234567890123456789';
const fetch = {
  kind: 'fetch',
  folder: `/deploy/${APP}-r`,
  project: 'x',
  repo: 'https://git.example.com/x',
  branch: 'master',
  commit: '',
  from: '',
} as const;

useConsul();

const journal = () => kv.get(`${JOURNAL_PREFIX}${APP}`);

/**
 * Fake nodes with in-memory directories. n1 cannot reach git. `crash` runs when n1 fetches from n2.
 */
function cluster(crash: () => void = () => undefined) {
  const directories = new Set<string>();
  const coordinator = mortalCoordinator(kv);
  const downNodes = new Set<string>();
  const performer: Performer = {
    run: async ({ node, action }) => {
      if (action.kind !== 'fetch') throw new Error('only fetches are asked for');
      if (node === 'n1' && action.from === '') throw new CoveyError('unavailable', 'no way to git');
      directories.add(node);
      if (action.from !== '') crash();
      return { commit: COMMIT };
    },
    undo: async ({ node }) => {
      if (downNodes.has(node)) throw new CoveyError('unavailable', `${node} does not answer`);
      coordinator.assertAlive();
      directories.delete(node);
    },
  };
  const deps = fakeContext({
    node: 'n3',
    logger: createLogger({ level: 'silent' }),
    kv: coordinator.kv,
    acquire: createLocks(consul.client).acquire,
    members: async () => [],
    performerFor: () => performer,
    peer: fakePeers(),
    timeouts: { undo: 1_000, acknowledge: 1_000, observe: 1_000 },
    observer: { operation: () => undefined },
  });
  const operation = (kind: 'deploy' | 'recover', body: (operation: AppOperation) => Promise<void>) =>
    runOperation(
      deps,
      {
        app: APP,
        kind,
        requestId: 'r',
        by: 'alice',
        signal: new AbortController().signal,
        emit: () => undefined,
      },
      body,
    );
  return {
    releaseDirs: directories,
    operation,
    obtained: async (operation: AppOperation) =>
      void (await obtainRelease({
        operation,
        peer: deps.peer,
        master: 'n1',
        others: ['n2'],
        fetch,
        allowLocalCopy: false,
      })),
    unreachable: (node: string, is: boolean) => (is ? downNodes.add(node) : downNodes.delete(node)),
    die: () => {
      coordinator.life.dead = true;
    },
    live: () => {
      coordinator.life.dead = false;
    },
  };
}

describe('a fetch before the plan exists', () => {
  it('is recorded in the journal, which is deleted when the operation finishes', async () => {
    let journalText = '';
    const { releaseDirs, operation, obtained } = cluster();
    await operation('deploy', async (given) => {
      await obtained(given);
      journalText = (await journal())?.value ?? '';
      expect([...releaseDirs]).toEqual(['n1']);
      await given.forget('n1', 'fetch', fetch);
    });
    expect(journalText).toContain('prepare-fetch@n1');
    expect(await journal()).toBeUndefined();
    expect([...releaseDirs]).toEqual([]);
  });

  it('is undone on both fetching nodes by the next lock holder if the coordinator dies', async () => {
    const { releaseDirs, operation, obtained, die, live } = cluster(() => {
      die();
      throw new CoveyError('failed', 'the coordinator has died');
    });
    await expect(operation('deploy', obtained)).rejects.toThrow('has died');
    expect([...releaseDirs].sort()).toEqual(['n1', 'n2']);
    expect(await journal()).toBeDefined();
    live();
    await operation('recover', async () => undefined);
    expect([...releaseDirs]).toEqual([]);
    expect(await journal()).toBeUndefined();
  });

  it('stays in the journal for a retry if its undo fails', async () => {
    const { releaseDirs, operation, obtained, unreachable } = cluster();
    await operation('deploy', async (given) => {
      await obtained(given);
      unreachable('n1', true);
      await given.forget('n1', 'fetch', fetch);
    });
    expect([...releaseDirs]).toEqual(['n1']);
    expect((await journal())?.value).toContain('prepare-fetch@n1');
    unreachable('n1', false);
    await operation('recover', async () => undefined);
    expect([...releaseDirs]).toEqual([]);
    expect(await journal()).toBeUndefined();
  });
});

describe('destroying an app whose master is down', () => {
  const { name } = identify(fetch.repo, 'master');
  const { signal } = new AbortController();

  /** Destroys the app, whose master is n1, while the `live` nodes are alive. */
  async function runDestroy(live: string[], lost: boolean): Promise<void> {
    await kv.put(`app/${name}`, JSON.stringify({ repo_url: fetch.repo, branch: 'master', master: 'n1' }));
    const deps = fakeContext({
      node: 'n2',
      logger: createLogger({ level: 'silent' }),
      kv,
      acquire: createLocks(consul.client).acquire,
      members: async () =>
        ['n1', 'n2'].map((node) => ({
          name: node,
          address: '',
          state: live.includes(node) ? 'alive' : 'failed',
        })),
      performerFor: () => ({ run: async () => ({}) }),
      peer: fakePeers(),
      timeouts: { acknowledge: 1_000, undo: 1_000 },
      observer: { operation: () => undefined },
      faults: { reach: async () => undefined },
    });
    const request = { repo: fetch.repo, branch: 'master', requestId: '', wait: false, lost };
    const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;
    for await (const _ of destroyHandler(deps)(request as DestroyRequest__Output, call));
  }

  it('is refused without --lost', async () => {
    await expect(runDestroy(['n2'], false)).rejects.toMatchObject({
      code: 'refused',
      message: `n1, the master of ${name}, is down or unreachable.`,
      hint: 'Bring n1 back first: it has the only copy of the newest data.',
    });
    expect(await kv.get(`app/${name}`)).toBeDefined();
    expect(await createLocks(consul.client).holder(`lock/app/${name}`)).toBeUndefined();
  });

  it('succeeds with --lost, which is refused while the master is alive', async () => {
    await expect(runDestroy(['n1', 'n2'], true)).rejects.toMatchObject({
      code: 'refused',
      message: `n1, the master of ${name}, is alive.`,
      hint: 'Destroy the app without `--lost`.',
    });
    await runDestroy(['n2'], true);
    expect(await kv.get(`app/${name}`)).toBeUndefined();
  });
});
