import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createKv } from '../../../src/consul/kv.ts';
import { bindUserHandler } from '../../../src/handlers/access/bindings.ts';
import { guardClusterHandlers } from '../../../src/handlers/access/guard.ts';
import { type NodeAccess, startAccess } from '../../../src/handlers/access/node-access.ts';
import { makeTokenHandler, removeTokenHandler, tokensHandler } from '../../../src/handlers/access/tokens.ts';
import {
  removeUserHandler,
  setUserHandler,
  usersHandler,
  whoAmIHandler,
} from '../../../src/handlers/access/users.ts';
import { appsHandler } from '../../../src/handlers/status/apps.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import type { RpcServer } from '../../../src/rpc/server.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { ACCESS_RULES } from '../../support/access-rules.ts';
import { until } from '../../support/consul.ts';
import { consul, kv, useConsul } from '../../support/consul-fixture.ts';
import { fakeMemory } from '../../support/memory.ts';
import { ownApp, records } from '../../support/tenants.ts';
import { handlersWith, logger, startServer } from '../peer/support.ts';
import { certificates, covey, peerArgs, useCertificates } from './run-cli.ts';

useCertificates();
useConsul();

const memory = fakeMemory({
  nodes: [{ name: 'n1' }, { name: 'n2' }],
  records: Object.fromEntries(Object.entries(records).map(([name, each]) => [name, JSON.stringify(each)])),
});

/** Starts a node's user and token store on the shared Consul, with its own state directory. */
async function startNode(stateDir?: string, client = consul.client) {
  const log: string[] = [];
  const state = stateDir ?? (await mkdtemp(join(tmpdir(), 'covey-access-')));
  const stopping = new AbortController();
  const deps = { state, kv: createKv(client), signal: stopping.signal, initialLoadTimeoutMs: 500 };
  const capturingLogger = createLogger({ level: 'error' }, { write: (line) => log.push(line) });
  const access = await startAccess({ ...deps, logger: capturingLogger });
  const stop = async () => {
    stopping.abort();
    await access.done;
  };
  onTestFinished(async () => {
    await stop();
    await rm(state, { recursive: true, force: true });
  });
  return { access, state, stop, log };
}

/** The number of Watch calls that have started. */
let watchCount = 0;

async function serve(access: NodeAccess): Promise<RpcServer> {
  const members = async () => memory.members().map((member) => ({ ...member }));
  const ca = await readFile(join(certificates.dir('alice'), 'ca.pem'), 'utf8');
  const deps = { kv, memory, logger, members, authority: () => ca };
  const { Cluster } = handlersWith({
    Cluster: {
      Users: usersHandler(deps),
      SetUser: setUserHandler(deps),
      RemoveUser: removeUserHandler(deps),
      WhoAmI: whoAmIHandler(deps),

      BindUser: bindUserHandler(deps),
      Tokens: tokensHandler(deps),
      MakeToken: makeTokenHandler(deps),
      RemoveToken: removeTokenHandler(deps),
      Apps: appsHandler({ allowedNodes: () => [], memory, follows: memory.follows }),
      async *Watch(_, { signal }) {
        watchCount += 1;
        yield { kind: 'watch.begun', at: 1 };
        await once(signal, 'abort');
        throw signal.reason;
      },
    },
  });
  const guarded = guardClusterHandlers(Cluster, { kv, memory, rules: ACCESS_RULES, methods: clusterMethods });
  const served = await startServer(node1, { Cluster: guarded }, access);
  onTestFinished(() => served.stop(0));
  return served;
}

let node1: TlsMaterial;
beforeAll(async () => {
  node1 = await certificates.of('n1');
  await certificates.of('agency', 'operator');
});
afterEach(async () => {
  for (const { key } of await kv.list('covey/')) await kv.remove(key);
});

const as = (name: string) => ({ COVEY_TLS_DIR: certificates.dir(name) });
const tenant = [
  ...['--role', 'tenant', '--repo', 'git.example.com/agency/*', '--domain', '*.agency.example'],
  ...['--node', 'n1', '--node', 'n2', '--apps', '5', '--memory', '4G', '--ports', '20000-20099'],
];

/** Starts a node, and returns functions that run the CLI against it. */
async function startCli() {
  const { access } = await startNode();
  const node = peerArgs(await serve(access));
  const run = async (args: string[], caller: string | Record<string, string> = 'alice') => {
    const env = typeof caller === 'string' ? as(caller) : caller;
    const { stdout, stderr, exitCode } = await covey([...args, ...node], env);
    return { stdout, stderr, exitCode };
  };
  const outputOf = async (args: string[], caller?: string) => {
    const { stdout, stderr, exitCode } = await run(args, caller);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    return stdout;
  };
  return { access, run, outputOf };
}

const put = (name: string, value: object) => kv.put(`covey/users/${name}`, JSON.stringify(value));
const agency = { role: 'tenant', limits: { repositories: ['git.example.com/agency/*'] } };

test('an admin creates, changes and blocks users', async () => {
  const { access, run, outputOf } = await startCli();
  expect(await outputOf(['user', 'whoami'])).toBe('alice: admin');
  const created = await outputOf(['user', 'add', 'agency', ...tenant]);
  expect(created).toContain('agency: tenant\n  repositories  git.example.com/agency/*\n');
  expect(created).toContain('memory        4 GiB\n');
  expect(await run(['user', 'add', 'agency', '--role', 'viewer'])).toMatchObject({ exitCode: 73 });
  const changed = await outputOf(['user', 'set', 'agency', '--memory', 'none', '--apps', '7']);
  expect(changed).toMatch(/apps +1 of 7\n(.*\n)+ +memory +no limit\n(.*\n)+ +ports +20000-20099\n/);
  expect(changed).toMatch(/owns +shop_master/);
  // The name in a lost certificate can be blocked even if no such user exists.
  expect(await outputOf(['user', 'block', 'lost'])).toContain('lost: admin, blocked');
  await until(() => !isAccepted(access, 'lost'));
});

test('a tenant sees only their own apps, and a denied call names the required role', async () => {
  await put('agency', agency);
  const { run, outputOf } = await startCli();
  expect(JSON.parse(await outputOf(['app', 'list', '--json'], 'agency')).apps).toMatchObject([
    { name: ownApp },
  ]);
  expect(await outputOf(['user', 'whoami'], 'agency')).toMatch(
    /^agency: tenant\n +repositories +git.example.com.agency/,
  );
  const refused = await run(['user', 'list'], 'agency');
  expect(refused).toMatchObject({ stdout: '', exitCode: 77 });
  expect(refused.stderr).toContain(
    'agency has the role tenant and may not list users. This requires the role admin.',
  );
});

test('covey token add prints only the token to standard output, and does not store its secret', async () => {
  await put('agency', agency);
  const { access, run, outputOf } = await startCli();
  const token = await run(['user', 'token', 'add', 'agency', '--note', 'CI', '--for', '90d']);
  expect(token.stdout).toMatch(/^covey_\S+$/);
  expect(token.stderr).toMatch(
    /^covey: Created token \w+ for agency, valid until \S+Z. It will not be shown again.$/,
  );
  const stored = await kv.list('covey/tokens/');
  expect(stored).toHaveLength(1);
  expect(stored[0]?.value).not.toContain(token.stdout.split('_')[2]);
  await until(() => access.acceptsTokens());
  expect(access.recognise({ token: token.stdout })).toMatchObject({ user: 'agency', role: 'tenant' });
  expect(await outputOf(['user', 'token', 'list'])).toMatch(/agency +CI +alice/);
});

test('a token authenticates its user, and revoking it cancels their running calls', async () => {
  await put('agency', agency);
  const { access, run, outputOf } = await startCli();
  const { stdout: token } = await run(['user', 'token', 'add', 'agency']);
  await until(() => access.acceptsTokens());
  const [, id = ''] = token.split('_');
  const tokenEnv = { COVEY_TOKEN: token, COVEY_TLS_DIR: '' };
  expect((await run(['user', 'whoami'], tokenEnv)).stdout).toMatch(
    `agency: tenant, authenticated with token ${id}\n`,
  );
  const watching = run(['cluster', 'watch'], tokenEnv);
  await until(() => watchCount > 0, 20_000);
  await outputOf(['user', 'token', 'remove', id]);
  expect(await watching).toMatchObject({
    exitCode: 77,
    stderr: expect.stringContaining(`The token ${id} is not valid`),
  });
});

test('covey user bind changes the login that covey user show prints', async () => {
  await put('agency', agency);
  const { outputOf } = await startCli();
  expect(await outputOf(['user', 'bind', 'Agency', '--subject', 'f81d4fae'])).toContain(
    'Login of agency: account f81d4fae. Sessions revoked: 0.',
  );
  expect(await outputOf(['user', 'show', 'agency'])).toMatch(/login +account f81d4fae/);
});

test('a blocked or removed user is denied access', async () => {
  await put('agency', agency);
  await kv.put('covey/tokens/abc', JSON.stringify({ user: 'agency', hash: 'x' }));
  const { access, run, outputOf } = await startCli();
  expect(await outputOf(['user', 'block', 'agency'])).toContain('agency: tenant, blocked');
  await until(() => !isAccepted(access, 'agency'));
  expect(await run(['app', 'list'], 'agency')).toMatchObject({ exitCode: 77 });
  await outputOf(['user', 'unblock', 'agency']);
  await until(() => isAccepted(access, 'agency'));
  expect(await outputOf(['user', 'remove', 'agency'])).toContain(
    `Their apps keep running, and operators must now manage them: ${ownApp}`,
  );
  expect(await kv.list('covey/tokens/')).toEqual([]);
  expect(await outputOf(['user', 'list'])).toContain('No users');
  // The removal has to leave a trace, or the user's certificate would grant the admin role.
  await until(() => !isAccepted(access, 'agency'));
});

function isAccepted({ recognise }: NodeAccess, name: string): boolean {
  try {
    return recognise({ certificate: { name, role: 'operator' } }) !== undefined;
  } catch {
    return false; // `recognise` throws if it denies access
  }
}

describe('revocation', () => {
  test('a revoked token is rejected by every node within seconds, and listeners are notified', async () => {
    const [one, two] = [await startNode(), await startNode()];
    const { access } = one;
    let notifications = 0;
    two.access.onRightsChanged(() => {
      notifications += 1;
    });
    const node = peerArgs(await serve(access));
    await covey(['user', 'add', 'ci', '--role', 'viewer', ...node]);
    const { stdout: text } = await covey(['user', 'token', 'add', 'ci', ...node]);
    const acceptsToken = ({ recognise }: NodeAccess) => {
      try {
        return recognise({ token: text }).role === 'viewer';
      } catch {
        return false; // the token has not reached this node yet, or was revoked
      }
    };
    await until(() => acceptsToken(one.access) && acceptsToken(two.access));
    const before = notifications;
    const { tokens: all } = JSON.parse((await covey(['user', 'token', 'list', '--json', ...node])).stdout);
    const startedAt = performance.now();
    await covey(['user', 'token', 'remove', all[0].id, ...node]);
    await until(() => !acceptsToken(one.access) && !acceptsToken(two.access));
    expect(performance.now() - startedAt).toBeLessThan(5_000);
    expect(notifications).toBeGreaterThan(before);
  });

  test('a blocked user stays blocked on a node that restarts without Consul', async () => {
    const first = await startNode();
    const blocked = '{"role": "viewer", "blocked": true}';
    await kv.put('covey/users/anna', blocked);
    await until(() => !isAccepted(first.access, 'anna'));
    await until(async () => (await readFile(join(first.state, 'access.json'), 'utf8')).includes('anna'));
    await first.stop();
    const unreachableConsul = {
      ...consul.client,
      call: () => Promise.reject(new Error('away')),
    } as typeof consul.client;
    const { access } = await startNode(first.state, unreachableConsul);
    expect(isAccepted(access, 'anna')).toBe(false);
    expect(isAccepted(access, 'bert')).toBe(true);
  });

  test('if the cached users are unreadable, only nodes are accepted until Consul responds', async () => {
    const state = await mkdtemp(join(tmpdir(), 'covey-access-'));
    await writeFile(join(state, 'access.json'), 'x');
    const unreachableConsul = {
      ...consul.client,
      call: () => Promise.reject(new Error('away')),
    } as typeof consul.client;
    const first = await startNode(state, unreachableConsul);
    expect(isAccepted(first.access, 'bert')).toBe(false);
    expect(first.access.recognise({ certificate: { name: 'n1', role: 'peer' } }).role).toBe('peer');
    await first.stop();
    const { access } = await startNode(state);
    expect(isAccepted(access, 'bert')).toBe(true);
  });

  test('a blocked user stays blocked after Consul has lost all keys', async () => {
    const { access, log } = await startNode();
    await put('anna', { role: 'viewer', blocked: true });
    await until(() => !isAccepted(access, 'anna'));
    await kv.remove('covey/users/anna');
    await until(() => log.some((line) => line.includes('Consul has lost all users')));
    expect(isAccepted(access, 'anna')).toBe(false);
  });

  test('listeners are notified when a token expires, without a change in Consul', async () => {
    const { access } = await startNode();
    const expiry = new Date(Date.now() + 1_500).toISOString();
    await kv.put('covey/tokens/abc', JSON.stringify({ user: 'ci', hash: 'x', until: expiry }));
    await until(() => access.acceptsTokens());
    let notifiedAt = 0;
    access.onRightsChanged(() => {
      notifiedAt = Date.now();
    });
    await until(() => notifiedAt > 0);
    expect(notifiedAt).toBeGreaterThanOrEqual(Date.parse(expiry));
  });
});
