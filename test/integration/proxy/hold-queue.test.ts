import { once } from 'node:events';
import { request } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { asHttpConnection } from '../../../src/lib/http-connection.ts';
import { HOLD_RELEASED_STATUS, holdId, holdSocket } from '../../../src/render/haproxy/hold.ts';
import { type HoldNodes, startHoldNodes } from './hold-nodes.ts';
import { readStatistic } from './statistics.ts';

const QUEUE = 2;
const BURST = 40;
const POLL = { timeout: 10_000 };
const id = holdId('held');
const redeploy = { node: 'n1', from: 'n1' } as const;

let held: HoldNodes;
afterEach(() => held.dispose());

/** Returns the current number of sessions in the frontend or the backend of the app's hold. */
const countSessions = (side: 'FRONTEND' | 'BACKEND') =>
  readStatistic(held.nodes.n1, `hold-${id}-http${side === 'FRONTEND' ? '-in' : ''},${side}`, 'scur');

/** Sends Caddy's subrequest on an open connection, and returns the status of the response. */
async function sendSubrequest(socket: Socket): Promise<number | undefined> {
  const outgoing = request({
    method: 'HEAD',
    path: `/${id}`,
    createConnection: () => asHttpConnection(socket),
  });
  const [response] = await once(outgoing.end(), 'response');
  response.resume();
  return response.statusCode;
}

it('fills the hold queue to its limit if a burst connects before the first request is read', async () => {
  held = await startHoldNodes({ queue: QUEUE });
  await held.apply('n1');
  await held.hold(redeploy, 'held', ['n1']);
  const sockets = Array.from({ length: BURST }, () => connect(holdSocket(held.nodes.n1.run, id, 'http')));
  await expect.poll(() => countSessions('FRONTEND'), POLL).toBe(BURST);

  const admitted = sockets.slice(0, QUEUE).map(sendSubrequest);
  await expect.poll(() => countSessions('BACKEND'), POLL).toBe(QUEUE);
  const rejected = await Promise.all(sockets.slice(QUEUE).map(sendSubrequest));
  expect(rejected).toEqual(Array(BURST - QUEUE).fill(503));

  await held.hold(redeploy, 'open', ['n1'], 'n1');
  expect(await Promise.all(admitted)).toEqual(Array(QUEUE).fill(HOLD_RELEASED_STATUS));
});
