import { expect, test } from 'vitest';
import type { Occurrence } from '../../../../src/generated/covey/v1/Occurrence.ts';
import { guardClusterHandlers } from '../../../../src/handlers/access/guard.ts';
import type { CallContext, RpcHandlers } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { mutableMemory } from '../../../support/mutable-memory.ts';
import { limits, ownApp, records } from '../../../support/tenants.ts';

const ownedBy = (owner: string) => ({ [ownApp]: JSON.stringify({ ...records[ownApp], owner }) });
const call: CallContext = {
  signal: new AbortController().signal,
  caller: {
    name: 'agency',
    role: 'tenant' as const,
    tenant: { name: 'agency', limits },
  },
};

/** Simulates a cluster whose records can change between two messages of a call. */
function changingCluster() {
  const memory = mutableMemory({ nodes: [{ name: 'n1' }], records: ownedBy('agency') });
  const kv = fakeKv();
  for (const [name, value] of Object.entries(ownedBy('agency'))) kv.write(`app/${name}`, value);
  const setRecords = (now: Record<string, string>) =>
    memory.becomes({ nodes: [{ name: 'n1' }], records: now });
  const guardHandlers = (handlers: Partial<RpcHandlers['Cluster']>) =>
    guardClusterHandlers(handlers as RpcHandlers['Cluster'], {
      kv,
      memory,
      rules: ACCESS_RULES,
      methods: clusterMethods,
    });
  return { setRecords, guardHandlers };
}

test('a tenant receives the removal of their app, but no events about the next owner of its name', async () => {
  const { setRecords, guardHandlers } = changingCluster();
  const eventOf = (kind: string): Occurrence => ({ kind, app: ownApp, text: `${ownApp}: ${kind}` });
  const { Watch } = guardHandlers({
    async *Watch() {
      yield eventOf('app.changed');
      setRecords({});
      yield eventOf('app.gone');
      setRecords({});
      yield eventOf('operation.done');
      setRecords(ownedBy('rival'));
      yield eventOf('app.deployed');
    },
  });
  const seen = await Array.fromAsync(Watch({ app: '', node: '', kinds: [] }, call));
  expect(seen.map(({ kind }) => kind)).toEqual(['app.changed', 'app.gone', 'operation.done']);
});

test('a followed log fails once the app belongs to another tenant', async () => {
  const { setRecords, guardHandlers } = changingCluster();
  const { Logs } = guardHandlers({
    async *Logs() {
      yield { container: 'web', line: Buffer.from('mine') };
      setRecords(ownedBy('rival'));
      yield { container: 'web', line: Buffer.from('not mine') };
    },
  });
  const lines: string[] = [];
  const follow = async () => {
    const request = { app: ownApp, service: '', container: '', since: '', follow: true, node: '' };
    for await (const { line } of Logs(request, call)) lines.push(String(line));
  };
  await expect(follow()).rejects.toThrow(`There is no app ${ownApp}.`);
  expect(lines).toEqual(['mine']);
});
