import { expect, it } from 'vitest';
import { doctorHandler, nodeDoctorHandler } from '../../../../src/handlers/doctor/handlers.ts';
import type { CheckResult } from '../../../../src/lib/check.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { TestContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'ops', role: 'operator' as const } };
const okResult: CheckResult = { check: 'store', state: 'ok', found: 'fine', hint: '' };

/** Simulates a cluster in which n1 receives the call, n2 responds, n3 hangs and n4 has left. */
function cluster(
  members: [string, string][] | undefined = [
    ['n1', 'alive'],
    ['n2', 'alive'],
    ['n3', 'failed'],
    ['n4', 'left'],
  ],
) {
  const deps = {
    node: 'n1',
    examine: async () => [okResult],
    members: async () => members.map(([name, state]) => ({ name, state, address: '', server: true })),
    peer: fakePeers({
      Doctor: async (node, _, { signal }) => {
        if (node === 'n2') return { findings: [{ node, ...okResult }] };
        if (node !== 'n3') throw new CoveyError('not-found', `No node is named ${node}.`);
        return await new Promise<never>((_, reject) =>
          signal.addEventListener('abort', () => reject(signal.reason)),
        );
      },
    }),
    timeouts: { examine: 50 },
  };
  return deps as unknown as Pick<TestContext, 'node' | 'members' | 'peer' | 'timeouts'> & {
    examine: () => Promise<CheckResult[]>;
  };
}

it('checks this node, the requested node or all nodes, and reports an unreachable peer as a finding', async () => {
  const handler = doctorHandler(cluster());
  expect(await handler({ node: '', all: false }, call)).toEqual({ findings: [{ node: 'n1', ...okResult }] });
  expect(await handler({ node: 'n1', all: false }, call)).toEqual({
    findings: [{ node: 'n1', ...okResult }],
  });
  expect(await handler({ node: 'n2', all: false }, call)).toEqual({
    findings: [{ node: 'n2', ...okResult }],
  });
  expect(await handler({ node: '', all: true }, call)).toMatchObject({
    findings: [
      { node: 'n1', ...okResult },
      { node: 'n2', ...okResult },
      {
        node: 'n3',
        check: 'peer',
        state: 'error',
        found: expect.stringContaining('The peer is unreachable'),
        hint: expect.stringContaining('docker start covey-peer'),
      },
    ],
  });
  await expect(handler({ node: 'n9', all: false }, call)).rejects.toMatchObject({ code: 'not-found' });
  await expect(handler({ node: 'n2', all: true }, call)).rejects.toMatchObject({
    code: 'invalid',
    message: '`--all` cannot be combined with a node name.',
  });
});

it('checks this node even if Consul is unreachable', async () => {
  const deps = { ...cluster(), members: () => Promise.reject(new CoveyError('unavailable', 'no agent')) };
  expect(await doctorHandler(deps)({ node: '', all: true }, call)).toMatchObject({
    findings: [
      { node: 'n1', ...okResult },
      { node: 'n1', check: 'members', state: 'error' },
    ],
  });
  expect(await nodeDoctorHandler(deps)({ node: '', all: false }, call)).toEqual({
    findings: [{ node: 'n1', ...okResult }],
  });
});

it('is cancelled when the caller cancels', async () => {
  const controller = new AbortController();
  const running = doctorHandler({ ...cluster(), timeouts: { examine: 60_000 } as TestContext['timeouts'] })(
    { node: 'n3', all: false },
    { ...call, signal: controller.signal },
  );
  controller.abort(new CoveyError('cancelled', 'gave up'));
  await expect(running).rejects.toMatchObject({ code: 'cancelled' });
});
