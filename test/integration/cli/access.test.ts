import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createKv } from '../../../src/consul/kv.ts';
import { bindUser } from '../../../src/handlers/access/bindings.ts';
import { guard } from '../../../src/handlers/access/guard.ts';
import { addToken, removeToken, tokens } from '../../../src/handlers/access/tokens.ts';
import { removeUser, setUser, users, whoAmI } from '../../../src/handlers/access/users.ts';
import { apps } from '../../../src/handlers/status/apps.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { type NodeAccess, startAccess } from '../../../src/peer/access.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import type { Served } from '../../../src/rpc/server.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { until } from '../../support/consul.ts';
import { memoryOf } from '../../support/memory.ts';
import { consul, kv, useConsul } from '../../support/one-consul.ts';
import { own, records } from '../../support/tenants.ts';
import { handlersWith, logger, startServer } from '../peer/support.ts';
import { at, certificates, covey, useCertificates } from './runs.ts';

useCertificates();
useConsul();

const memory = memoryOf({
  nodes: [{ name: 'n1' }, { name: 'n2' }],
  records: Object.fromEntries(Object.entries(records).map(([name, each]) => [name, JSON.stringify(each)])),
});

/** A node's users and tokens by the one Consul, with a folder of its own. */
async function startNode(folder?: string, client = consul.client) {
  const log: string[] = [];
  const state = folder ?? (await mkdtemp(join(tmpdir(), 'covey-access-')));
  const stopping = new AbortController();
  const deps = { state, kv: createKv(client), signal: stopping.signal, patience: 500 };
  const heard = createLogger({ level: 'error' }, { write: (line) => log.push(line) });
  const access = await startAccess({ ...deps, logger: heard });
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

/** How many watch. */
let watched = 0;

async function serve(access: NodeAccess): Promise<Served> {
  const members = async () => memory.members().map((member) => ({ ...member }));
  const ca = await readFile(join(certificates.dir('alice'), 'ca.pem'), 'utf8');
  const deps = { kv, memory, logger, members, authority: () => ca };
  const { Cluster } = handlersWith({
    Cluster: {
      Users: users(deps),
      SetUser: setUser(deps),
      RemoveUser: removeUser(deps),
      WhoAmI: whoAmI(deps),

      BindUser: bindUser(deps),
      Tokens: tokens(deps),
      MakeToken: addToken(deps),
      RemoveToken: removeToken(deps),
      Apps: apps(deps),
      async *Watch(_, { signal }) {
        watched += 1;
        yield { kind: 'watch.begun', at: 1 };
        await once(signal, 'abort');
        throw signal.reason;
      },
    },
  });
  const behind = guard(Cluster, { kv, memory, methods: clusterMethods });
  const served = await startServer(node1, { Cluster: behind }, access);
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

/** A node, and what the command says there. */
async function commands() {
  const { access } = await startNode();
  const node = at(await serve(access));
  const run = async (args: string[], who: string | Record<string, string> = 'alice') => {
    const env = typeof who === 'string' ? as(who) : who;
    const { stdout, stderr, exitCode } = await covey([...args, ...node], env);
    return { stdout, stderr, exitCode };
  };
  const said = async (args: string[], who?: string) => {
    const { stdout, stderr, exitCode } = await run(args, who);
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    return stdout;
  };
  return { access, run, said };
}

const put = (name: string, value: object) => kv.put(`covey/users/${name}`, JSON.stringify(value));
const agency = { role: 'tenant', limits: { repositories: ['git.example.com/agency/*'] } };

test('an admin makes and changes a tenant', async () => {
  const { access, run, said } = await commands();
  expect(await said(['whoami'])).toBe('alice: admin');
  const made = await said(['user', 'add', 'agency', ...tenant]);
  expect(made).toContain('agency: tenant\n  repositories  git.example.com/agency/*\n');
  expect(made).toContain('memory        4G\n');
  expect(await run(['user', 'add', 'agency', '--role', 'viewer'])).toMatchObject({ exitCode: 73 });
  const changed = await said(['user', 'set', 'agency', '--memory', 'none', '--apps', '7']);
  expect(changed).toMatch(/apps +1 of 7\n(.*\n)+ +memory +no limit\n(.*\n)+ +ports +20000-20099\n/);
  expect(changed).toMatch(/owns +shop_master/);
  // Whose certificate was lost need not be a user.
  expect(await said(['user', 'block', 'lost'])).toContain('lost: admin, blocked');
  await until(() => !isKnown(access, 'lost'));
});

test('a tenant sees its own apps, and hears which right is missing', async () => {
  await put('agency', agency);
  const { run, said } = await commands();
  expect(JSON.parse(await said(['apps', '--json'], 'agency')).apps).toMatchObject([{ name: own }]);
  expect(await said(['whoami'], 'agency')).toMatch(/^agency: tenant\n +repositories +git.example.com.agency/);
  const refused = await run(['user', 'list'], 'agency');
  expect(refused).toMatchObject({ stdout: '', exitCode: 77 });
  expect(refused.stderr).toContain(
    'agency has the role tenant and may not list users. This requires the role admin.',
  );
});

test('a token is shown once, and can be piped', async () => {
  await put('agency', agency);
  const { access, run, said } = await commands();
  const token = await run(['token', 'add', 'agency', '--note', 'CI', '--for', '90d']);
  expect(token.stdout).toMatch(/^covey_\S+$/);
  expect(token.stderr).toMatch(
    /^covey: Created token \w+ for agency, valid until \S+Z. It will not be shown again.$/,
  );
  const kept = await kv.list('covey/tokens/');
  expect(kept).toHaveLength(1);
  expect(kept[0]?.value).not.toContain(token.stdout.split('_')[2]);
  await until(() => access.takesTokens());
  expect(access.recognise({ token: token.stdout })).toMatchObject({ user: 'agency', role: 'tenant' });
  expect(await said(['token', 'list'])).toMatch(/agency +CI +alice/);
});

test('a token lets its holder in, and ends what he is doing when it is taken back', async () => {
  await put('agency', agency);
  const { access, run, said } = await commands();
  const { stdout: token } = await run(['token', 'add', 'agency']);
  await until(() => access.takesTokens());
  const [, id = ''] = token.split('_');
  const held = { COVEY_TOKEN: token, COVEY_TLS_DIR: '' };
  expect((await run(['whoami'], held)).stdout).toMatch(`agency: tenant, authenticated with token ${id}\n`);
  const watching = run(['watch'], held);
  await until(() => watched > 0, 20_000);
  await said(['token', 'remove', id]);
  expect(await watching).toMatchObject({
    exitCode: 77,
    stderr: expect.stringContaining(`The token ${id} is not valid`),
  });
});

test('covey user bind changes the login that covey user show prints', async () => {
  await put('agency', agency);
  const { said } = await commands();
  expect(await said(['user', 'bind', 'Agency', '--subject', 'f81d4fae'])).toContain(
    'Login of agency: account f81d4fae. Sessions revoked: 0.',
  );
  expect(await said(['user', 'show', 'agency'])).toMatch(/login +account f81d4fae/);
});

test('who is blocked or removed gets nowhere', async () => {
  await put('agency', agency);
  await kv.put('covey/tokens/abc', JSON.stringify({ user: 'agency', hash: 'x' }));
  const { access, run, said } = await commands();
  expect(await said(['user', 'block', 'agency'])).toContain('agency: tenant, blocked');
  await until(() => !isKnown(access, 'agency'));
  expect(await run(['apps'], 'agency')).toMatchObject({ exitCode: 77 });
  await said(['user', 'unblock', 'agency']);
  await until(() => isKnown(access, 'agency'));
  expect(await said(['user', 'remove', 'agency'])).toContain(
    `Their apps keep running, and operators must now manage them: ${own}`,
  );
  expect(await kv.list('covey/tokens/')).toEqual([]);
  expect(await said(['user', 'list'])).toContain('No users');
  // His certificate would be an admin's if nothing were left of him.
  await until(() => !isKnown(access, 'agency'));
});

function isKnown({ recognise }: NodeAccess, name: string): boolean {
  try {
    return recognise({ certificate: { name, role: 'operator' } }) !== undefined;
  } catch {
    return false; // who is refused is not known
  }
}

describe('what is taken back', () => {
  test('counts on every node at once, and a running call hears of it', async () => {
    const [one, two] = [await startNode(), await startNode()];
    const { access } = one;
    let told = 0;
    two.access.onRightsChanged(() => {
      told += 1;
    });
    const node = at(await serve(access));
    await covey(['user', 'add', 'ci', '--role', 'viewer', ...node]);
    const { stdout: text } = await covey(['token', 'add', 'ci', ...node]);
    const counts = ({ recognise }: NodeAccess) => {
      try {
        return recognise({ token: text }).role === 'viewer';
      } catch {
        return false; // it is not known there yet, or not any more
      }
    };
    await until(() => counts(one.access) && counts(two.access));
    const before = told;
    const { tokens: all } = JSON.parse((await covey(['token', 'list', '--json', ...node])).stdout);
    const begun = performance.now();
    await covey(['token', 'remove', all[0].id, ...node]);
    await until(() => !counts(one.access) && !counts(two.access));
    expect(performance.now() - begun).toBeLessThan(5_000);
    expect(told).toBeGreaterThan(before);
  });

  test('a node that starts without Consul does not forget', async () => {
    const first = await startNode();
    const blocked = '{"role": "viewer", "blocked": true}';
    await kv.put('covey/users/anna', blocked);
    await until(() => !isKnown(first.access, 'anna'));
    await until(async () => (await readFile(join(first.state, 'access.json'), 'utf8')).includes('anna'));
    await first.stop();
    const away = { ...consul.client, call: () => Promise.reject(new Error('away')) } as typeof consul.client;
    const { access } = await startNode(first.state, away);
    expect(isKnown(access, 'anna')).toBe(false);
    expect(isKnown(access, 'bert')).toBe(true);
  });

  test('where what was known can not be read, only nodes are let in until Consul answers', async () => {
    const state = await mkdtemp(join(tmpdir(), 'covey-access-'));
    await writeFile(join(state, 'access.json'), 'x');
    const away = { ...consul.client, call: () => Promise.reject(new Error('away')) } as typeof consul.client;
    const first = await startNode(state, away);
    expect(isKnown(first.access, 'bert')).toBe(false);
    expect(first.access.recognise({ certificate: { name: 'n1', role: 'peer' } }).role).toBe('peer');
    await first.stop();
    const { access } = await startNode(state);
    expect(isKnown(access, 'bert')).toBe(true);
  });

  test('who is blocked stays so when Consul has lost all keys', async () => {
    const { access, log } = await startNode();
    await put('anna', { role: 'viewer', blocked: true });
    await until(() => !isKnown(access, 'anna'));
    await kv.remove('covey/users/anna');
    await until(() => log.some((line) => line.includes('Consul has lost all users')));
    expect(isKnown(access, 'anna')).toBe(false);
  });

  test('a token that ends is told without a change in Consul', async () => {
    const { access } = await startNode();
    const end = new Date(Date.now() + 1_500).toISOString();
    await kv.put('covey/tokens/abc', JSON.stringify({ user: 'ci', hash: 'x', until: end }));
    await until(() => access.takesTokens());
    let ended = 0;
    access.onRightsChanged(() => {
      ended = Date.now();
    });
    await until(() => ended > 0);
    expect(ended).toBeGreaterThanOrEqual(Date.parse(end));
  });
});
