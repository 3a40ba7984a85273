import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Occurrence } from '../../../src/generated/covey/v1/Occurrence.ts';
import type { WatchRequest__Output } from '../../../src/generated/covey/v1/WatchRequest.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const AT = Date.UTC(2026, 2, 1, 10);
const lost: Occurrence = {
  kind: 'node.lost',
  at: AT,
  node: 'node3',
  details: { cause: 'peer' },
  text: 'node3 is \u001b[31mlost\u001b[0m:\nno node reaches its peer',
};

/** Starts a peer that sends one event, keeps the stream open, and records its requests. */
async function startWatchPeer() {
  const requests: WatchRequest__Output[] = [];
  const served = await startFakePeer({
    async *Watch(request, { signal }) {
      requests.push(request);
      yield lost;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    },
  });
  return { served, requests };
}

test('prints one line per event, without control sequences, until Ctrl-C', async () => {
  const { served, requests } = await startWatchPeer();
  const args = ['shop', '--node', 'node3', '--kind', 'node', '--kind', 'app.gone'];
  const watching = covey(['cluster', 'watch', ...args, ...peerArgs(served)]);
  await once(watching.stdout, 'data');
  watching.kill('SIGINT');
  expect(await watching).toMatchObject({
    exitCode: 130,
    stderr: '',
    stdout: '2026-03-01T10:00:00.000Z  node.lost            node3 is lost: no node reaches its peer',
  });
  expect(requests).toEqual([{ app: 'shop', node: 'node3', kinds: ['node', 'app.gone'] }]);
});

test('--json prints each event as a JSON document', async () => {
  const { served } = await startWatchPeer();
  const watching = covey(['cluster', 'watch', '--json', ...peerArgs(served)]);
  await once(watching.stdout, 'data');
  watching.kill('SIGINT');
  expect(JSON.parse((await watching).stdout)).toEqual({ ...lost, app: '' });
});

test('exits with 69 if the peer stops', async () => {
  const { served } = await startWatchPeer();
  const watching = covey(['cluster', 'watch', ...peerArgs(served)]);
  await once(watching.stdout, 'data');
  await served.stop(0);
  const { exitCode, stderr } = await watching;
  expect({ exitCode, stderr }).toEqual({ exitCode: 69, stderr: expect.stringMatching(/^covey: /) });
});
