import { describe, expect, it } from 'vitest';
import {
  certificateChecks,
  checkCertificateDates,
  checkGitSshFiles,
  checkInternalRoot,
  checkKeyMode,
  checkRunningCertificate,
  internalRootChecks,
} from '../../../../../src/handlers/doctor/checks/certificates.ts';

describe('the certificate checks', () => {
  const now = new Date('2026-03-01T00:00:00Z');
  const at = (days: number, milliseconds = 0) => new Date(now.getTime() + days * 86_400_000 + milliseconds);

  it.each([
    [at(-1), at(60), 'ok', 'is valid until 2026-04-30'],
    [at(-1), at(60, -1), 'warning', 'expires in 59 days, on 2026-04-29'],
    [at(-1), at(14), 'warning', 'expires in 14 days'],
    [at(-1), at(14, -1), 'error', 'expires in 13 days'],
    [at(-1), at(0, 1), 'error', 'expires in 0 days'],
    [at(-1), at(0), 'error', 'expired on 2026-03-01'],
    [at(0), at(90), 'ok', 'is valid until'],
    [at(0, 1), at(90), 'error', 'is not valid until 2026-03-01T00:00:00.001Z'],
  ])('rate a certificate valid from %s to %s as %s', (from, to, state, found) => {
    const finding = checkCertificateDates([{ file: 'node.pem', from, to }], now, 'issue');
    expect(finding).toMatchObject({ state, found: expect.stringContaining(`node.pem ${found}`) });
    expect(finding.hint.includes('issue')).toBe(state !== 'ok');
  });

  it('report only the expired one of two certificates', () => {
    const good = { file: 'ca.pem', from: at(-1), to: at(99) };
    expect(
      checkCertificateDates([good, { file: 'node.pem', from: at(-9), to: at(-1) }], now, 'issue'),
    ).toEqual({
      state: 'error',
      found: 'node.pem expired on 2026-02-28',
      hint: 'issue.',
    });
  });

  it.each([
    [0o600, 'ok'],
    [0o400, 'ok'],
    [0o640, 'error'],
    [0o604, 'error'],
    [0o644, 'error'],
  ])('rate a key with mode %o as %s', (mode, state) => {
    expect(checkKeyMode('/k', mode)).toMatchObject({
      state,
      hint: state === 'ok' ? '' : 'Run `chmod 600 /k`.',
    });
  });

  it('warn if the peer has not loaded the current certificate yet', () => {
    expect(checkRunningCertificate('node1', true).state).toBe('ok');
    expect(checkRunningCertificate('node1', false)).toMatchObject({
      state: 'warning',
      hint: expect.stringContaining('docker restart covey-peer'),
    });
  });

  it('warn if the settings disable certificates', async () => {
    const [check, ...more] = certificateChecks(undefined);
    expect(more).toEqual([]);
    expect(await check?.run(new AbortController().signal)).toMatchObject({ state: 'warning' });
  });

  it("suggest a reissue command with the node's name and address", () => {
    const source = { node: 'node1', address: '10.0.0.1' } as Parameters<typeof certificateChecks>[0];
    expect(certificateChecks(source)[0]?.hint).toContain(
      'covey cluster ca issue node1 --dir DIR --out OUT --san 10.0.0.1',
    );
  });
});

it.each([
  [{ isSeen: true, own: 'AB:CD', agreed: 'AB:CD' }, 'ok', ''],
  [{ isSeen: true, own: 'AB:CD', agreed: 'EF:01' }, 'warning', 'docker logs --tail 50 covey-peer'],
  [{ isSeen: true, own: 'AB:CD', agreed: undefined }, 'warning', 'docker logs --tail 50 covey-peer'],
  [{ isSeen: true, own: undefined, agreed: 'AB:CD' }, 'warning', 'docker logs --tail 20 covey-caddy'],
  [{ isSeen: false, own: undefined, agreed: 'AB:CD' }, 'warning', 'docker compose up -d'],
])('rates the root fingerprints %j as %s', (roots, state, hint) => {
  const finding = checkInternalRoot(roots);
  expect(finding.state).toBe(state);
  expect(finding.hint).toContain(hint);
});

it('rates the internal root as ok if TLS between peers is disabled', async () => {
  const [check] = internalRootChecks(undefined);
  expect(await check?.run(new AbortController().signal)).toMatchObject({ state: 'ok' });
});

it.each([
  [undefined, undefined, 'ok', ''],
  [0o600, 'host key', 'ok', ''],
  [0o600, undefined, 'error', 'ssh-keyscan HOST | covey cluster config set git.knownHosts'],
  [0o600, ' \n', 'error', 'ssh-keyscan HOST | covey cluster config set git.knownHosts'],
  [0o644, 'host key', 'error', 'chmod 600 /s/id'],
])('rates a git key with mode %j and known_hosts %j as %s', (mode, knownHosts, state, hint) => {
  const finding = checkGitSshFiles('/s', mode, knownHosts);
  expect(finding.state).toBe(state);
  expect(finding.hint).toContain(hint);
});
