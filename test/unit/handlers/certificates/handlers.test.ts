import { expect, it } from 'vitest';
import { formatInternalRoot } from '../../../../src/app/internal-root.ts';
import {
  type CoordinatedOperation,
  createCoordinator,
} from '../../../../src/engine/operations/coordinate.ts';
import type { Step } from '../../../../src/engine/plan.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import {
  certificatesHandler,
  internalRootHandler,
  rootCertificateHandler,
} from '../../../../src/handlers/certificates/handlers.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext, type TestContext } from '../../../support/context.ts';

const call: CallContext = { signal: new AbortController().signal, caller: { name: 'node2', role: 'peer' } };
const siteCertificate = { issuer: 'local', host: 'a.lab', certificate: 'c', key: 'k', metadata: 'm' };
const root = { certificate: 'c', key: 'k', fingerprint: 'AA:BB' };
const storage = {
  certificates: async (hosts: readonly string[]) => (hosts.includes('a.lab') ? [siteCertificate] : []),
  root: async () => root,
};
const fetchCertificates = (hosts: string[], encrypted = true) =>
  Array.fromAsync(certificatesHandler({ storage, encrypted })({ hosts }, call));
const fetchRoot = (fingerprint: string, encrypted = true) =>
  internalRootHandler({ storage, encrypted })({ fingerprint }, call);

it('a node sends only the requested certificates that it has', async () => {
  expect(await fetchCertificates(['a.lab', 'b.lab'])).toEqual([siteCertificate]);
  expect(await fetchCertificates(['b.lab'])).toEqual([]);
});

it('a node sends its root only if the fingerprint matches', async () => {
  expect(await fetchRoot('AA:BB')).toEqual({ certificate: 'c', key: 'k' });
  await expect(fetchRoot('CC:DD')).rejects.toMatchObject({
    code: 'not-found',
    message: 'This node has no root certificate with the fingerprint CC:DD.',
  });
});

it('no key is sent without TLS', async () => {
  const refused = {
    code: 'refused',
    message: 'Cannot send keys to another node, because the peers do not use TLS.',
  };
  await expect(fetchCertificates(['a.lab'], false)).rejects.toMatchObject(refused);
  await expect(fetchRoot('AA:BB', false)).rejects.toMatchObject(refused);
});

it("returns the cluster's root certificate once a node has published it", async () => {
  const certificate = 'PEM';
  const published = {
    fingerprint: Array(32).fill('AB').join(':'),
    certificate,
    node: 'node1',
    since: 'then',
  };
  const kv = (value?: string) => ({ get: async () => value && { value } }) as unknown as TestContext['kv'];
  expect(await rootCertificateHandler({ kv: kv(formatInternalRoot(published)) })({}, call)).toEqual(
    published,
  );
  await expect(rootCertificateHandler({ kv: kv() })({}, call)).rejects.toMatchObject({
    code: 'not-found',
    message: "No node has published the root certificate of the cluster's internal CA yet.",
  });
});

const { signal } = call;
const step = { id: 'certificates@node2', node: 'node2', action: { kind: 'certificates', node: 'node1' } };

/** Returns the coordinator's performer, which delegates the steps of node2 to `performer`. */
function coordinator(performer: Partial<Performer>) {
  const deps = fakeContext({ faults: { reach: async () => undefined } });
  return createCoordinator(deps, { app: 'shop', performer } as unknown as CoordinatedOperation).performer;
}

it('undoing the certificates step calls no node', async () => {
  const undoCalls: unknown[] = [];
  const undo = async (...args: unknown[]) => void undoCalls.push(args);
  await coordinator({ undo }).undo(step as unknown as Step, undefined, { signal, report: () => undefined });
  expect(undoCalls).toEqual([]);
});
