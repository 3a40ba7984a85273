import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { actionOf, type Case, ids, plan } from './planner/cases.ts';

describe("the plan for the sites' certificates", () => {
  const domains = ['a.example.com', 'A.example.com:443', 'b.example.com'];
  const move: Case = {
    before: { master: 'n1', slave: 'n2', volumes: ['d'] },
    after: { master: 'n2', slave: 'n1', volumes: ['d'], domains },
  };

  it('copies them to the new master before anything stops', () => {
    const all = ids(plan(move));
    const at = all.indexOf('certificates@n2');
    expect(all.slice(at - 1, at + 2)).toEqual(['create@n2', 'certificates@n2', 'stop@n1']);
    const hosts = ['a.example.com', 'b.example.com'];
    expect(actionOf(plan(move), 'certificates@n2')).toEqual({ kind: 'certificates', node: 'n1', hosts });
  });

  it.each<[string, Case]>([
    ['an app without sites', { ...move, after: { ...move.after, domains: [] } }],
    ['an app that stays on its master', { before: { master: 'n1' }, after: { master: 'n1', domains } }],
    ['a new app', { after: { master: 'n1', domains } }],
    ['a failover', { ...move, live: ['n2', 'n3', 'n4'], replicas: ['d'] }],
  ])('copies none for %s', (_, each) => {
    expect(ids(plan(each)).filter((id) => id.startsWith('certificates'))).toEqual([]);
  });
});

/** Runs the step with a fake transfer, and returns its progress messages. */
async function runCertificatesStep(
  copyCertificatesFromNode: StepFakes['copyCertificatesFromNode'],
): Promise<string[]> {
  const reported: string[] = [];
  const { run } = actionsWith({ copyCertificatesFromNode } as unknown as StepFakes);
  await run(
    { kind: 'certificates', node: 'n1', hosts: ['a.lab'] },
    {
      signal: new AbortController().signal,
      report: (detail) => void reported.push(detail),
      mandate: { app: 'foo', fence: 1, operation: 'o' },
    },
  );
  return reported;
}

describe('the certificates step', () => {
  it('reports the outcome for each certificate', async () => {
    const copied = { host: 'a.lab', issuer: 'local', outcome: 'kept' };
    expect(await runCertificatesStep(async () => [copied])).toEqual(['a.lab (local): kept']);
  });

  it('succeeds if the old master has no certificates', async () => {
    expect(await runCertificatesStep(async () => [])).toEqual(['n1 has no certificates for the app']);
  });

  it.each(['failed', 'refused'] as const)(
    'succeeds without the certificates if the copy has the error %s',
    async (code) => {
      const running = runCertificatesStep(async () => {
        throw new CoveyError(code, 'not from here');
      });
      expect(await running).toEqual(['cannot copy the certificates: not from here']);
    },
  );

  it.each(['unavailable', 'timeout', 'cancelled'] as const)(
    'fails on the error %s, which would fail the move too',
    async (code) => {
      const running = runCertificatesStep(async () => {
        throw new CoveyError(code, 'nobody there');
      });
      await expect(running).rejects.toMatchObject({ code });
    },
  );
});
