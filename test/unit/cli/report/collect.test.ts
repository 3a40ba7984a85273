import { expect, it } from 'vitest';
import { collectReport, type ReportSources } from '../../../../src/cli/report/collect.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { unlessAborted } from '../../../../src/lib/unless-aborted.ts';

type Responses = Record<string, (request: { node?: string }) => unknown>;

const TIMEOUTS_MS = { connect: 20, cluster: 20, node: 20, localLog: 20 };
const hang = () => new Promise<never>(() => undefined);
const fail = () => Promise.reject(new CoveyError('unavailable', 'It is down.'));

const healthy: Responses = {
  Nodes: () => ({ nodes: [{ name: 'n1' }, { name: 'n2' }, { name: 'n3', state: 'left' }] }),
  Status: () => ({ nodes: [{ name: 'n1' }] }),
  History: () => ({ operations: [] }),
  Doctor: ({ node }) => ({ findings: [{ node, check: 'store', state: 'ok' }] }),
  PeerLog: ({ node }) => ({ lines: [`log of ${node}`] }),
};

async function collect(
  changes: Responses,
  sources: Partial<ReportSources> = {},
  stop = new AbortController(),
) {
  const responses = { ...healthy, ...changes };
  const call = ({ path }: { path: string }, request: object, { signal }: { signal: AbortSignal }) =>
    unlessAborted(Promise.resolve(responses[path.replace(/.*\//, '')]?.(request)), signal);
  const connect = (async () => ({ call, close: () => undefined })) as unknown as ReportSources['connect'];
  const report = await collectReport(
    { connect, readLocalLog: undefined, ...sources },
    stop.signal,
    TIMEOUTS_MS,
  );
  return {
    ...report,
    logged: report.logs.map(({ node }) => node),
    missing: report.missing.map(({ part, node, error }) => [part, node, error.code]),
  };
}

it('queries each node that has not left, and does not read the local log if no log is missing', async () => {
  expect(await collect({}, { readLocalLog: fail })).toMatchObject({
    logged: ['n1', 'n2'],
    findings: [{ node: 'n1' }, { node: 'n2' }],
    missing: [],
  });
});

it('continues without a node that hangs and a history that Consul does not return', async () => {
  const onlyN1 = (name: string) => (request: { node?: string }) =>
    request.node === 'n1' ? healthy[name]?.(request) : hang();
  expect(
    await collect({ History: hang, Doctor: onlyN1('Doctor'), PeerLog: onlyN1('PeerLog') }),
  ).toMatchObject({
    logged: ['n1'],
    findings: [{ node: 'n1' }],
    missing: [
      ['history', '', 'timeout'],
      ['doctor', 'n2', 'timeout'],
      ['log', 'n2', 'timeout'],
    ],
  });
});

it('queries the nodes of the status, or else the responding node, if the nodes cannot be listed', async () => {
  expect((await collect({ Nodes: fail })).logged).toEqual(['n1']);
  expect((await collect({ Nodes: fail, Status: fail })).logged).toEqual(['']);
});

it('reads the local log if no peer responds', async () => {
  const connect = (signal: AbortSignal) => unlessAborted(hang(), signal);
  expect(await collect({}, { connect, readLocalLog: async () => ['crashed'] })).toMatchObject({
    localLog: ['crashed'],
    missing: [['cluster', '', 'timeout']],
  });
  expect((await collect({}, { connect: fail, readLocalLog: fail })).missing).toEqual([
    ['cluster', '', 'unavailable'],
    ['local log', '', 'unavailable'],
  ]);
});

it('fails instead of returning a partial report if it is interrupted', async () => {
  const stop = new AbortController();
  const interrupt = () => {
    stop.abort(new CoveyError('cancelled', 'Interrupted.'));
    return hang();
  };
  await expect(collect({ History: interrupt }, {}, stop)).rejects.toMatchObject({ code: 'cancelled' });
});
