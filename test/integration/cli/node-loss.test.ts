import { expect, test } from 'vitest';
import type { StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { GIB } from '../../../src/lib/bytes.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const status = async (reply: StatusReply, ...args: string[]) =>
  covey(['status', ...args, ...peerArgs(await startFakePeer({ Status: async () => reply }))]);
const risk = { master: 'n1', failover: 'automatic', restartOn: 'n2', atRiskSeconds: 7, capacity: 'ok' };
const exposed = { master: 'n1', failover: 'none', reason: 'the app has no replica', atRiskSeconds: -1 };

test('covey status lists the 20 least protected of 2,000 apps, and all with --all', async () => {
  const risks = Array.from({ length: 2_000 }, (_, at) => ({
    ...(at === 1_500 ? exposed : risk),
    app: `a${at}`,
  }));
  const { stdout } = await status({ risks });
  expect(stdout).toMatch(
    /1999 automatic, 0 manual, 1 none\):\nAPP.*\na1500 +n1 +all .*\na0 +n1 +7 s +n2 +ok +- +automatic/,
  );
  expect(stdout).toContain('and 1980 more');
  expect((await status({ risks }, '--all')).stdout).toContain('a1999');
});

test('--if-lost prints the effects, and exits with 1 if an app stays down', async () => {
  const ifLost = {
    node: 'n1',
    keepsMajority: true,
    voters: 3,
    votersLeft: 2,
    traffic: ['DNS changes.'],
    apps: [
      { app: 'shop', effect: 'restarts', risk, newSlave: 'n3' },
      { app: 'blog', effect: 'down', risk: exposed, reason: exposed.reason },
    ],
    demands: [{ node: 'n2', memoryBytes: GIB, freeMemoryBytes: 4 * GIB, freeDiskBytes: 9 * GIB }],
  };
  expect(await status({ ifLost }, '--if-lost', 'n1')).toMatchObject({
    exitCode: 1,
    stdout: `If n1 is lost now:
  Consul keeps its majority (2 of 3 voters left).
  DNS changes.

Apps that restart automatically (1):
APP   RESTARTS ON  DATA AT RISK  CAPACITY  NEW REPLICA
shop  n2           7 s           ok        n3

Apps that stay down (1):
APP   MANUAL FAILOVER TO  DATA AT RISK  CAPACITY  REASON
blog  -                   all           -         the app has no replica

NODE  MEMORY NEEDED  MEMORY FREE  DISK NEEDED  DISK FREE
n2    1 GiB          4 GiB        0 B          9 GiB`,
  });
});
