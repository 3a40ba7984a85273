import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { ExecInput } from '../../../../src/generated/covey/v1/ExecInput.ts';
import { guardClusterHandlers } from '../../../../src/handlers/access/guard.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import type { Caller, RpcHandlers } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { ACCESS_RULES } from '../../../support/access-rules.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { foreignApps, limits, ownApp, records } from '../../../support/tenants.ts';
import { createCertificates, createCleanup, startServer } from '../../peer/support.ts';
import { collectOutput, inputOf, openInputOf, stdin } from '../containers/exec-nodes.ts';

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

/**
 * Runs an exec as the tenant against this handler, behind the access guard, and returns the output.
 */
async function exec(
  Exec: RpcHandlers['Cluster']['Exec'],
  app: string,
  inputs: ReturnType<typeof openInputOf>,
) {
  const texts = Object.entries(records).map(([name, record]) => [name, JSON.stringify(record)] as const);
  const kv = fakeKv();
  for (const [name, text] of texts) kv.write(`app/${name}`, text);
  const memory = fakeMemory({ records: Object.fromEntries(texts), members: [] });
  const guarded = guardClusterHandlers({ Exec } as RpcHandlers['Cluster'], {
    kv,
    memory,
    rules: ACCESS_RULES,
    methods: clusterMethods,
  });
  const asTenant: typeof Exec = (requests, { signal }) => guarded.Exec(requests, { signal, caller });
  const server = await startServer(node1, { Cluster: { Exec: asTenant } });
  cleanup.add(() => server.stop(0));
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: agency });
  cleanup.add(connection.close);
  const requests = async function* (finished: AbortSignal): AsyncGenerator<ExecInput, void> {
    yield { start: { app, argv: ['cat'] } };
    yield* inputs(finished);
  };
  return await collectOutput(
    connection.exchange(clusterMethods.Exec, requests, { signal: AbortSignal.timeout(20_000) }),
  );
}

const echo: RpcHandlers['Cluster']['Exec'] = async function* (inputs) {
  for await (const { start, stdin: bytes } of inputs)
    yield { stdout: Buffer.from(start ? `${start.argv}:` : (bytes ?? '')) };
  yield { exitCode: 7 };
};

test('a tenant can run a command with input in their own app', async () => {
  const inputs = inputOf(stdin('one '), stdin('two'));
  expect(await exec(echo, ownApp, inputs)).toEqual({ stdout: 'cat:one two', stderr: '', exitCode: 7 });
});

test('a command that stops reading finishes even though its input stays open', async () => {
  const first: RpcHandlers['Cluster']['Exec'] = async function* (inputs) {
    for await (const { start } of inputs) {
      yield { stdout: Buffer.from(String(start?.argv)) };
      break;
    }
    yield { exitCode: 0 };
  };
  expect(await exec(first, ownApp, openInputOf())).toMatchObject({ stdout: 'cat', exitCode: 0 });
});

test("a tenant's exec in another owner's app fails with not-found and does not reach the handler", async () => {
  const never: RpcHandlers['Cluster']['Exec'] = () => expect.unreachable();
  await expect(exec(never, foreignApps[0], openInputOf())).rejects.toMatchObject({
    code: 'not-found',
    message: `There is no app ${foreignApps[0]}.`,
  });
});
