import { describe, expect, it } from 'vitest';
import { identify } from '../../../src/app/identity.ts';
import { parseRecord } from '../../../src/app/record.ts';
import type { Member } from '../../../src/consul/members.ts';
import { liveMember, resolvePlacement } from '../../../src/engine/operations/placement.ts';
import { requestIdOf } from '../../../src/engine/operations/request.ts';
import type { DeployRequest__Output } from '../../../src/generated/covey/v1/DeployRequest.ts';
import type { DestroyRequest__Output } from '../../../src/generated/covey/v1/DestroyRequest.ts';
import type { StepRequest__Output } from '../../../src/generated/covey/v1/StepRequest.ts';
import { deployHandler } from '../../../src/handlers/apps/deploy/handler.ts';
import { destroyHandler } from '../../../src/handlers/apps/destroy.ts';
import { runStepHandler, type StepDeps } from '../../../src/handlers/operations/run-step.ts';
import { maintenanceHandler } from '../../../src/handlers/routes/maintenance.ts';
import { volumesHandler } from '../../../src/handlers/volumes/volumes.ts';
import type { CallContext } from '../../../src/rpc/handler.ts';
import { fakeContext, type TestContext } from '../../support/context.ts';
import { fakeMemory } from '../../support/memory.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice', role: 'operator' },
};
const repo = 'https://git.example.com/shop';

/** Simulates a cluster with these records and two nodes, one of which has failed. */
function cluster(records: Record<string, string> = {}): TestContext {
  const entries = Object.entries(records).map(([key, value]) => ({
    key,
    value,
    modifyIndex: 1,
    createIndex: 1,
  }));
  return fakeContext({
    members: async () => [
      { name: 'node1', address: '10.0.0.1', state: 'alive' },
      { name: 'node2', address: '10.0.0.2', state: 'failed' },
    ],
    kv: { list: async () => entries, get: async () => undefined },
    memory: fakeMemory({
      records: Object.fromEntries(entries.map(({ key, value }) => [key.replace('app/', ''), value])),
    }),
  });
}

/** Consumes a stream, so that its error is thrown. */
async function consume(events: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of events);
}

describe('a deploy request', () => {
  it.each<[string, Partial<DeployRequest__Output>, object]>([
    ['has no master', { master: '' }, { code: 'invalid', message: 'No master was specified.' }],
    [
      'has the same node as master and replica',
      { master: 'node1', slave: 'node1' },
      { code: 'invalid', message: 'node1 cannot be both the master and the replica.' },
    ],
    [
      'has an unknown master',
      { master: 'node7' },
      {
        code: 'invalid',
        message: 'Cannot use node7 as the master: there is no such node.',
        hint: 'Choose one of these nodes: node1, node2.',
      },
    ],
    [
      'has an unknown replica',
      { master: 'node1', slave: 'node7' },
      { code: 'invalid', message: 'Cannot use node7 as the replica: there is no such node.' },
    ],
    [
      'has a master that has failed',
      { master: 'node2' },
      { code: 'refused', message: 'Cannot use node2 as the master: Consul reports the node as "failed".' },
    ],
    [
      'has no repository',
      { repo: '' },
      { code: 'invalid', message: expect.stringContaining('Invalid repository URL "": ') },
    ],
    [
      'has no branch',
      { branch: '' },
      { code: 'invalid', message: expect.stringContaining('Invalid branch name "": ') },
    ],
    [
      'has an invalid request ID',
      { requestId: 'a b' },
      {
        code: 'invalid',
        message: '"a b" is not a valid request ID.',
        hint: 'Use at most 64 letters, digits and hyphens.',
      },
    ],
  ])('is rejected if it %s', async (_, overrides, error) => {
    const request = { repo, branch: 'main', master: 'node1', slave: '', requestId: '', ...overrides };
    const events = deployHandler(cluster())(request as DeployRequest__Output, call);
    await expect(consume(events)).rejects.toMatchObject(error);
  });

  it('may have a live master and a well-formed request ID', () => {
    const members: Member[] = [{ name: 'node1', address: '10.0.0.1', state: 'alive' } as Member];
    expect(liveMember('master', 'node1', members)).toBe(members[0]);
    expect(requestIdOf('abc-1')).toBe('abc-1');
  });
});

describe('the placement of a redeploy', () => {
  const existing = (slave: string | null) => ({
    name: 'shop',
    index: 1,
    record: parseRecord('shop', JSON.stringify({ repo_url: repo, branch: 'main', master: 'node1', slave })),
  });
  it.each<[string, [string, string], string | null, [string, string]]>([
    ['is unchanged if no node is specified', ['', ''], 'node2', ['node1', 'node2']],
    ['still has no replica if the app had none and no node is specified', ['', ''], null, ['node1', '']],
    ['changes only the replica if only a replica is specified', ['', 'node3'], 'node2', ['node1', 'node3']],
    ['has no replica if only the master is specified', ['node1', ''], 'node2', ['node1', '']],
  ])('%s', (_, [master, slave], before, [to, replica]) => {
    const requested = { master, slave, fromReplica: false };
    expect(resolvePlacement(requested, existing(before))).toEqual({ master: to, slave: replica });
  });

  it('requires a master for a failover, and a slave that differs from the master', () => {
    const requested = { master: '', slave: '', fromReplica: true };
    expect(() => resolvePlacement(requested, existing('node2'))).toThrow('No master was specified.');
    const same = { master: '', slave: 'node1', fromReplica: false };
    expect(() => resolvePlacement(same, existing('node2'))).toThrow(
      'node1 cannot be both the master and the replica.',
    );
  });
});

describe('a request for an app', () => {
  const request = { repo, branch: 'main', requestId: '' } as DestroyRequest__Output;
  const { name } = identify(repo, 'main');

  it('that does not exist fails with not-found', async () => {
    await expect(consume(destroyHandler(cluster())(request, call))).rejects.toMatchObject({
      code: 'not-found',
      message: expect.stringMatching(/^There is no app \S+ \(https:\/\/git.example.com\/shop, main\)\.$/),
      hint: 'Run `covey app list` to list the apps.',
    });
    for (const app of ['shop', '']) {
      await expect(maintenanceHandler(cluster())({ app, on: true }, call)).rejects.toMatchObject({
        code: 'not-found',
        message: app ? `There is no app ${app}.` : 'No app was specified.',
      });
    }
    await expect(volumesHandler(cluster())({ app: 'shop', retention: false }, call)).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no app shop.',
    });
  });

  it('whose record is invalid fails with the parse error and the Consul key', async () => {
    const broken = {
      code: 'invalid',
      message: expect.stringContaining(`The record app/${name} is not valid JSON`),
      hint: `Correct the key \`app/${name}\` in Consul.`,
    };
    const deps = cluster({ [`app/${name}`]: '{' });
    await expect(consume(destroyHandler(deps)(request, call))).rejects.toMatchObject(broken);
    await expect(volumesHandler(deps)({ app: name, retention: false }, call)).rejects.toMatchObject(broken);
  });
});

it('a step of an unknown kind is rejected', async () => {
  const request = { app: 'shop', fence: 1, operationId: 'o', action: '{"kind":"fly"}', result: '' };
  await expect(
    consume(runStepHandler({} as StepDeps)(request as StepRequest__Output, call)),
  ).rejects.toMatchObject({
    code: 'invalid',
    message: 'The coordinator requested a step that this peer does not support.',
  });
});
