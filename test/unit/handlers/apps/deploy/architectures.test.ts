import { expect, it } from 'vitest';
import type { AppRecord } from '../../../../../src/app/record.ts';
import { checkArchitectures } from '../../../../../src/handlers/apps/deploy/architectures.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { fakePeers } from '../../../../support/peers.ts';
import { warningTexts } from '../../../../support/warnings.ts';

/** `older` runs a version that reports no architecture. */
const ARCHITECTURES: Record<string, string> = { x1: 'amd64', x2: 'amd64', arm: 'arm64', older: '' };
const live = [...Object.keys(ARCHITECTURES), 'unreachable'];
const peer = fakePeers({
  Hello: async (node) => {
    if (!(node in ARCHITECTURES)) throw new CoveyError('unavailable', `${node} is unreachable`);
    return { architecture: ARCHITECTURES[node] };
  },
});
const recordOn = (master: string, slave: string | null = null, more = {}) =>
  ({ master, slave, ...more }) as AppRecord;
const check = (record: AppRecord, old?: AppRecord) =>
  checkArchitectures(peer, { record, old, live }, new AbortController().signal);

it.each([
  ['a new app', recordOn('x1', 'arm'), undefined],
  ['a new replica', recordOn('x1', 'arm'), recordOn('x1', 'x2')],
  ['a move that makes the old master the replica', recordOn('arm', 'x1'), recordOn('x1', 'x2')],
])('rejects a slave of another architecture for %s', async (_name, record, old) => {
  await expect(check(record, old)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(/^The replica \w+ \(a\w+64\) cannot run the images of the master/),
  });
});

it.each([
  ['an existing pair', recordOn('x1', 'arm'), recordOn('x1', 'arm'), 'The replica arm (arm64) cannot run'],
  ['a move', recordOn('arm'), recordOn('x1'), 'moves from x1 (amd64) to arm (arm64)'],
  [
    'an additional node',
    recordOn('x1', null, { balanced: { nodes: ['x1', 'x2', 'arm'] } }),
    undefined,
    'arm (arm64) cannot',
  ],
])('warns of different architectures in %s', async (_name, record, old, warning) => {
  expect(warningTexts(await check(record, old))).toEqual([expect.stringContaining(warning)]);
});

it.each(['x2', 'older', 'unreachable'])('accepts the slave %s without a warning', async (slave) => {
  expect(await check(recordOn('x1', slave))).toEqual([]);
});
