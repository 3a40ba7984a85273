import { expect, test } from 'vitest';
import type { Occurrence } from '../../../../src/generated/covey/v1/Occurrence.ts';
import { guard } from '../../../../src/handlers/access/guard.ts';
import type { CallContext, Handlers } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { livingMemory } from '../../../support/living-memory.ts';
import { plainKv } from '../../../support/plain-kv.ts';
import { limits, own, records } from '../../../support/tenants.ts';

const owned = (owner: string) => ({ [own]: JSON.stringify({ ...records[own], owner }) });
const call: CallContext = {
  signal: new AbortController().signal,
  caller: {
    name: 'agency',
    role: 'tenant' as const,
    tenant: { name: 'agency', limits },
  },
};

/** A cluster whose records change between two messages of a call. */
function changing() {
  const memory = livingMemory({ nodes: [{ name: 'n1' }], records: owned('agency') });
  const kv = plainKv();
  for (const [name, value] of Object.entries(owned('agency'))) kv.write(`app/${name}`, value);
  const become = (now: Record<string, string>) => memory.becomes({ nodes: [{ name: 'n1' }], records: now });
  const behind = (handlers: Partial<Handlers['Cluster']>) =>
    guard(handlers as Handlers['Cluster'], { kv, memory, methods: clusterMethods });
  return { become, behind };
}

test('a tenant hears that its app is gone, and nothing of who has the name next', async () => {
  const { become, behind } = changing();
  const about = (kind: string): Occurrence => ({ kind, app: own, text: `${own}: ${kind}` });
  const { Watch } = behind({
    async *Watch() {
      yield about('app.changed');
      become({});
      yield about('app.gone');
      become({});
      yield about('operation.done');
      become(owned('rival'));
      yield about('app.deployed');
    },
  });
  const seen = await Array.fromAsync(Watch({ app: '', node: '', kinds: [] }, call));
  expect(seen.map(({ kind }) => kind)).toEqual(['app.changed', 'app.gone', 'operation.done']);
});

test('a log that is followed ends where the app is somebody else’s by now', async () => {
  const { become, behind } = changing();
  const { Logs } = behind({
    async *Logs() {
      yield { container: 'web', line: Buffer.from('mine') };
      become(owned('rival'));
      yield { container: 'web', line: Buffer.from('not mine') };
    },
  });
  const lines: string[] = [];
  const follow = async () => {
    const request = { app: own, service: '', container: '', since: '', follow: true, node: '' };
    for await (const { line } of Logs(request, call)) lines.push(String(line));
  };
  await expect(follow()).rejects.toThrow(`There is no app ${own}.`);
  expect(lines).toEqual(['mine']);
});
