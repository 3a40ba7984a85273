import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ExecInput } from '../../../src/generated/covey/v1/ExecInput.ts';
import { guard } from '../../../src/handlers/access/guard.ts';
import { connect } from '../../../src/rpc/connection.ts';
import type { Caller, Handlers } from '../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { memoryOf } from '../../support/memory.ts';
import { plainKv } from '../../support/plain-kv.ts';
import { foreign, limits, own, records } from '../../support/tenants.ts';
import { held, of, result, stdin } from './exec-nodes.ts';
import { createCertificates, createCleanup, startServer } from './support.ts';

let certificates: Awaited<ReturnType<typeof createCertificates>>;
let node1: TlsMaterial;
let agency: TlsMaterial;
const cleanup = createCleanup();

beforeAll(async () => {
  certificates = await createCertificates();
  [node1, agency] = [await certificates.of('node1'), await certificates.of('agency', 'operator')];
});
afterAll(() => certificates.remove());
afterEach(() => cleanup.run());

const caller: Caller = { name: 'agency', role: 'tenant', tenant: { name: 'agency', limits } };

/** What a tenant gets of an exec by this handler. */
async function exec(Exec: Handlers['Cluster']['Exec'], app: string, inputs: ReturnType<typeof held>) {
  const texts = Object.entries(records).map(([name, record]) => [name, JSON.stringify(record)] as const);
  const kv = plainKv();
  for (const [name, text] of texts) kv.write(`app/${name}`, text);
  const memory = memoryOf({ records: Object.fromEntries(texts), members: [] });
  const guarded = guard({ Exec } as Handlers['Cluster'], { kv, memory, methods: clusterMethods });
  const known: typeof Exec = (requests, { signal }) => guarded.Exec(requests, { signal, caller });
  const served = await startServer(node1, { Cluster: { Exec: known } });
  cleanup.add(() => served.stop(0));
  const connection = connect({ host: '127.0.0.1', port: served.port }, { tls: agency });
  cleanup.add(connection.close);
  const all = async function* (ended: AbortSignal): AsyncGenerator<ExecInput, void> {
    yield { start: { app, argv: ['cat'] } };
    yield* inputs(ended);
  };
  return await result(connection.exchange(clusterMethods.Exec, all, { signal: AbortSignal.timeout(20_000) }));
}

const echo: Handlers['Cluster']['Exec'] = async function* (inputs) {
  for await (const { start, stdin: bytes } of inputs)
    yield { stdout: Buffer.from(start ? `${start.argv}:` : (bytes ?? '')) };
  yield { exitCode: 7 };
};

test('a tenant runs a command in its app, with input', async () => {
  const inputs = of(stdin('one '), stdin('two'));
  expect(await exec(echo, own, inputs)).toEqual({ stdout: 'cat:one two', stderr: '', exitCode: 7 });
});

test('a command that reads no further ends though the input goes on', async () => {
  const first: Handlers['Cluster']['Exec'] = async function* (inputs) {
    for await (const { start } of inputs) {
      yield { stdout: Buffer.from(String(start?.argv)) };
      break;
    }
    yield { exitCode: 0 };
  };
  expect(await exec(first, own, held())).toMatchObject({ stdout: 'cat', exitCode: 0 });
});

test('no command of a tenant gets into an app of somebody else', async () => {
  const never: Handlers['Cluster']['Exec'] = () => expect.unreachable();
  await expect(exec(never, foreign[0], held())).rejects.toMatchObject({
    code: 'not-found',
    message: `There is no app ${foreign[0]}.`,
  });
});
