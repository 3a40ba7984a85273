import { expect, test } from 'vitest';
import type { PastOperation } from '../../../src/generated/covey/v1/PastOperation.ts';
import { covey, peerArgs, plan, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const app = plan.app;

test.each([
  [
    { outcome: 'done', toMaster: 'node2' },
    'Interrupted too late: the deploy of shop was completed. The app is on node2.',
  ],
  [{ outcome: 'cancelled', toMaster: 'node2' }, 'Interrupted: the deploy of shop was undone.'],
  [
    { outcome: 'failed', pending: true },
    'Interrupted: the deploy of shop is not fully undone yet, and covey will retry the undo.',
  ],
])('Ctrl-C waits for the operation to finish and reports its result: %j', async (result, message) => {
  const operations: PastOperation[] = [{ app, operation: 'deploy', id: 'before', outcome: 'done' }];
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: app, repo: 'r', branch: 'b', master: 'node1' }] }),
    async *Deploy({ requestId }, { signal }) {
      yield { plan };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      // The peer continues after the CLI has cancelled the call.
      setTimeout(() => operations.push({ app, operation: 'deploy', id: requestId, ...result }), 700);
    },
    History: async () => ({ operations }),
  });
  const running = covey(['move', app, '--to', 'node2', ...peerArgs(served)]);
  for await (const line of running) if (line.startsWith('Plan:')) running.kill('SIGINT');
  const { exitCode, stderr } = await running.catch((error) => error);
  expect(exitCode).toBe(130);
  expect(stderr.split('\n')).toEqual([
    'covey: Interrupted. Waiting for the operation to be undone. Press Ctrl-C again to stop waiting.',
    `covey: ${message}`,
    `Run \`covey app show ${app}\` to see the current state.`,
  ]);
});

test('Ctrl-C identifies a restore without a request ID by the lock that it holds', async () => {
  const operations: PastOperation[] = [{ app, operation: 'restore', id: 'before', outcome: 'done' }];
  const served = await startFakePeer({
    async *Restore(_, { signal }) {
      yield { plan: { ...plan, operation: 'restore' } };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      setTimeout(() => operations.push({ app, operation: 'restore', id: 'own', outcome: 'cancelled' }), 700);
    },
    App: async () => ({ lock: { operation: 'restore', requestId: 'own' } }),
    History: async () => ({ operations }),
  });
  const running = covey(['snapshot', 'restore', app, '--yes', ...peerArgs(served)]);
  for await (const line of running) if (line.startsWith('Plan:')) running.kill('SIGINT');
  const { exitCode, stderr } = await running.catch((error) => error);
  expect({ exitCode, end: stderr.split('\n')[1] }).toEqual({
    exitCode: 130,
    end: `covey: Interrupted: the restore of ${app} was undone.`,
  });
});

test('Ctrl-C after the commit does not announce an undo', async () => {
  let id = '';
  let polls = 0;
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: app, repo: 'r', branch: 'b', master: 'node1' }] }),
    async *Deploy({ requestId }, { signal }) {
      id = requestId;
      yield { plan };
      yield { step: { id: 'commit@node1', node: 'node1', title: 'record the release', state: 'DONE' } };
      yield { warningDetail: { message: 'The copy is slow.' } };
      yield { step: { id: 'build-ready@node2', node: 'node2', title: 'copy the images', state: 'RUNNING' } };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
    History: async () => ({
      operations: id && ++polls > 1 ? [{ app, operation: 'deploy', id, outcome: 'done' }] : [],
    }),
  });
  const running = covey(['move', app, '--to', 'node2', ...peerArgs(served)]);
  for await (const line of running) if (line.includes('The copy is slow.')) running.kill('SIGINT');
  const { stderr } = await running.catch((error) => error);
  expect(stderr.split('\n').slice(0, 2)).toEqual([
    'covey: Interrupted, but the change is already in effect. Waiting for the remaining steps. Press Ctrl-C again to let them finish in the background.',
    'covey: Interrupted too late: the deploy of shop was completed.',
  ]);
});

test('a second Ctrl-C stops waiting for the operation', async () => {
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: app, repo: 'r', branch: 'b', master: 'node1' }] }),
    async *Deploy(_, { signal }) {
      yield { plan };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
    History: async () => ({ operations: [] }),
  });
  const running = covey(['move', app, '--to', 'node2', ...peerArgs(served)]);
  running.stderr.once('data', () => running.kill('SIGINT'));
  for await (const line of running) if (line.startsWith('Plan:')) running.kill('SIGINT');
  const { signal, stderr } = await running;
  expect({ signal, stderr }).toEqual({
    signal: 'SIGINT',
    stderr: 'covey: Interrupted. Waiting for the operation to be undone. Press Ctrl-C again to stop waiting.',
  });
});
