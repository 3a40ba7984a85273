import { describe, expect, test } from 'vitest';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

describe('covey doctor', () => {
  const okFinding = { node: 'node1', check: 'store', state: 'ok', found: 'it is on BTRFS', hint: '' };
  const warningFinding = {
    ...okFinding,
    check: 'store space',
    state: 'warning',
    found: '8 % free.',
    hint: 'make room',
  };
  const errorFinding = {
    ...okFinding,
    node: 'node2',
    check: 'git',
    state: 'error',
    found: 'mode 644',
    hint: 'chmod 600 id',
  };

  test('prints a row for each check, and exits with 1 for an error but not for a warning', async () => {
    const requests: unknown[] = [];
    const findings = [okFinding];
    const served = await startFakePeer({
      Doctor: async (request) => {
        requests.push(request);
        return { findings };
      },
    });
    const healthy = await covey(['node', 'doctor', ...peerArgs(served)]);
    expect(healthy).toMatchObject({ exitCode: 0, stderr: '' });
    expect(healthy.stdout.split('\n')).toEqual([
      'NODE   CHECK  STATE  FOUND',
      'node1  store  ok     it is on BTRFS',
      '',
      'All is well.',
    ]);
    findings.push(warningFinding);
    expect(await covey(['node', 'doctor', 'node1', ...peerArgs(served)])).toMatchObject({ exitCode: 0 });
    findings.push(errorFinding, errorFinding);
    const unhealthy = await covey(['node', 'doctor', '--all', ...peerArgs(served)]);
    expect(unhealthy.exitCode).toBe(1);
    expect(unhealthy.stdout.split('\n')).toEqual([
      'NODE   CHECK        STATE    FOUND',
      'node1  store        ok       it is on BTRFS',
      'node1  store space  warning  8 % free. Fix: make room',
      'node2  git          error    mode 644. Fix: chmod 600 id',
      'node2  git          error    mode 644. Fix: chmod 600 id',
      '',
      '2 errors, 1 warning.',
    ]);
    const json = await covey(['node', 'doctor', '--json', ...peerArgs(served)]);
    expect(json.exitCode).toBe(1);
    const defaults = { app: '', reason: '', subject: '', osUpdates: null };
    expect(JSON.parse(json.stdout)).toEqual({ findings: findings.map((each) => ({ ...defaults, ...each })) });
    expect(requests).toEqual([
      { node: '', all: false },
      { node: 'node1', all: false },
      { node: '', all: true },
      { node: '', all: false },
    ]);
  });
});

describe('covey health', () => {
  test('checks every specified peer, and fails if one is not serving', async () => {
    const [one, two] = [await startFakePeer({}), await startFakePeer({})];
    const both = ['debug', 'health', ...peerArgs(one), ...peerArgs(two)];
    expect(await covey(both)).toMatchObject({
      exitCode: 0,
      stdout: `127.0.0.1:${one.port}  SERVING\n127.0.0.1:${two.port}  SERVING`,
    });
    two.setServing(false);
    expect(await covey(both)).toMatchObject({
      exitCode: 69,
      stderr: expect.stringContaining(`${two.port} is not serving`),
    });
  });

  test("uses the node's certificate if there is no operator certificate", async () => {
    const served = await startFakePeer({});
    expect(
      await covey(['debug', 'health', '--tls-dir', certificates.dir('node1'), ...peerArgs(served)]),
    ).toMatchObject({
      exitCode: 0,
    });
  });
});
