import { describe, expect, it } from 'vitest';
import {
  checkClockDrifts,
  checkPeersReachable,
  type PeerSource,
  peerChecks,
} from '../../../../../src/handlers/doctor/checks/peers.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';

const signal = new AbortController().signal;

describe('the clock check', () => {
  it.each([
    [0, 0, 'ok'],
    [1_000, 0, 'ok'],
    [1_001, 0, 'warning'],
    [-1_001, 0, 'warning'],
    [1_500, 500, 'ok'],
    [1_501, 500, 'warning'],
    [30_000, 0, 'warning'],
    [30_001, 0, 'error'],
    [-30_001, 0, 'error'],
    [30_001, 1, 'warning'],
  ])('rates a clock %i ms ahead (± %i) as %s', (ahead, error, state) => {
    const finding = checkClockDrifts([{ node: 'n2', ahead, error }], 1);
    expect(finding.state).toBe(state);
    if (state !== 'ok') expect(finding.hint).toMatch(/timedatectl set-ntp true.*Snapshot.*certificate/);
  });

  it('names the node and the direction of its drift', () => {
    const drifts = [
      { node: 'n2', ahead: 12, error: 3 },
      { node: 'n3', ahead: -40_000, error: 4 },
    ];
    expect(checkClockDrifts(drifts, 2).found).toBe('n3 is 40.000 s behind (± 0.004 s)');
  });

  it('is ok without other nodes, and warns if none of them responds', () => {
    expect(checkClockDrifts([], 0).state).toBe('ok');
    expect(checkClockDrifts([], 2).state).toBe('warning');
  });
});

describe('the peers check', () => {
  it('names each unreachable node and the reason', () => {
    const drift = { node: 'n2', ahead: 0, error: 0 };
    expect(checkPeersReachable(7700, []).state).toBe('ok');
    expect(checkPeersReachable(7700, [['n2', drift]])).toMatchObject({
      state: 'ok',
      found: 'n2 is reachable',
    });
    expect(
      checkPeersReachable(7700, [
        ['n2', drift],
        ['n3', 'refused'],
      ] as const),
    ).toMatchObject({
      state: 'error',
      found: 'n3 is unreachable on port 7700: refused',
      hint: expect.stringContaining('docker start covey-peer'),
    });
  });

  it('still measures the clocks of the other nodes if one is unreachable', async () => {
    const source: PeerSource = {
      port: 7700,
      others: async () => ['n2', 'n3'],
      time: async (node) => {
        if (node === 'n3') throw new CoveyError('unavailable', 'refused');
        return Date.now() + 5_000;
      },
    };
    const found = await Promise.all(peerChecks(source).map(({ run }) => run(signal)));
    expect(found).toMatchObject([
      { state: 'error', found: 'n3 is unreachable on port 7700: refused' },
      { state: 'warning', found: expect.stringMatching(/^n2 is [45]\.\d{3} s ahead/) },
    ]);
  });
});
