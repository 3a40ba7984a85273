import { expect, it } from 'vitest';
import { limitsSchema, type Tenant } from '../../../../../src/access/people.ts';
import { identify } from '../../../../../src/app/identity.ts';
import { formatPushed, parsePushed } from '../../../../../src/app/pushed.ts';
import { formatRecord, recordSchema } from '../../../../../src/app/record.ts';
import type { PushInput__Output as PushInput } from '../../../../../src/generated/covey/v1/PushInput.ts';
import type { PushStart__Output as PushStart } from '../../../../../src/generated/covey/v1/PushStart.ts';
import { type PushedHere, pushHandler } from '../../../../../src/handlers/releases/push/push.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import type { Caller } from '../../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakePeers } from '../../../../support/peers.ts';

const { name: APP, project } = identify('covey:shop', 'master');
const [old, tip] = ['a'.repeat(40), 'b'.repeat(40)];
const start = { repo: 'covey:shop', branch: 'master', commit: tip, master: 'n1', slave: '', force: false };
const before = { commit: old, at: 1, by: 'bob', nodes: ['n1'], wanted: ['n1'] };
const alice: Caller = { name: 'alice', role: 'operator' };

/** Fakes node n1 in a cluster of two, in which n2 is dead. */
function node(overrides: Partial<PushedHere> = {}) {
  const kv = Object.assign(fakeKv(), {
    watch: async function* () {
      yield { index: 1, entries: await kv.list('covey/pushed/') };
    },
  });
  const added: unknown[] = [];
  const pushed: PushedHere = {
    maxBytes: 100,
    obtain: async () => undefined,
    add: async (...[app, pack, incoming, settle]) => {
      added.push([app, Buffer.concat(await Array.fromAsync(pack)).toString(), incoming]);
      await settle();
    },
    objects: async () => [],
    sendPack: async function* () {},
    ...overrides,
  };
  const members = async () => [
    { name: 'n1', address: '', state: 'alive', server: true },
    { name: 'n2', address: '', state: 'failed', server: true },
  ];
  const deps = fakeContext({
    node: 'n1',
    kv,
    pushed,
    members,
    peer: fakePeers({
      ProjectNames: async (_, { project }) => ({ names: project === 'db' ? ['db_data'] : [] }),
    }),
    timeouts: { examine: 1_000 },
    logger: createLogger({ level: 'silent' }),
  });
  const say = (inputs: object[], caller = alice) => {
    async function* all() {
      yield* inputs as PushInput[];
    }
    return Array.fromAsync(pushHandler(deps)(all(), { signal: AbortSignal.timeout(10_000), caller }));
  };
  const send = (changed: Partial<PushStart> = {}, caller = alice) =>
    say(
      [{ start: { ...start, ...changed } }, { pack: Buffer.from('PA') }, { pack: Buffer.from('CK') }],
      caller,
    );
  return { kv, added, say, send };
}

it('reports the stored commit, receives the pack, and records which nodes have it', async () => {
  const { kv, added, send } = node();
  kv.write(`covey/pushed/${APP}`, formatPushed(before));
  expect(await send()).toEqual([
    { there: { commit: old, known: true, most: 100 } },
    { end: { app: APP, nodes: ['n1'], lacking: [] } },
  ]);
  await send({ force: true });
  expect(added).toEqual([
    [APP, 'PACK', { commit: tip, after: old }],
    [APP, 'PACK', { commit: tip, after: undefined }],
  ]);
  const stored = parsePushed(APP, kv.entries.get(`covey/pushed/${APP}`)?.value ?? '');
  expect(stored).toMatchObject({ commit: tip, by: 'alice', nodes: ['n1'], wanted: ['n1'] });
  expect(kv.entries.get(`covey/left/${project}`)?.value).toBe('');
});

it("uses an existing app's master and slave, and lists the nodes that lack the commit", async () => {
  const { kv, send } = node();
  const record = { repo_url: 'covey:shop', branch: 'master', master: 'n1', slave: 'n2' };
  kv.write(`app/${APP}`, formatRecord(recordSchema.parse(record)));
  expect((await send({ master: '' })).at(-1)).toEqual({ end: { app: APP, nodes: ['n1'], lacking: ['n2'] } });
});

it.each([
  ['an external repository', { repo: 'https://git.example.com/shop' }, 'Invalid push request: repo must be'],
  ['an invalid branch name', { branch: '--all' }, 'it starts with a dash'],
  ['an abbreviated commit', { commit: 'abc' }, '"abc" is not a full commit hash'],
  ['a new app without a master', { master: '' }, 'No master was specified.'],
  ['a dead master', { master: 'n2' }, 'Cannot use n2 as the master: Consul reports the node as'],
  ['an unknown replica', { slave: 'n9' }, 'Cannot use n9 as the replica: there is no such node.'],
])('rejects %s before it receives any data', async (_what, changed, message) => {
  const { kv, added, send } = node();
  await expect(send(changed)).rejects.toThrow(message);
  expect([added, kv.entries.size]).toEqual([[], 0]);
});

it('rejects a push whose first message has no start field', async () => {
  const message = 'The first message of a push must contain the `start` field.';
  await expect(node().say([{ pack: Buffer.from('PACK') }])).rejects.toThrow(message);
  await expect(node().say([])).rejects.toThrow(message);
});

it('fails with `locked` if another push finishes first', async () => {
  const { kv, send } = node({
    add: async (...[, , , settle]) => {
      kv.write(`covey/pushed/${APP}`, formatPushed(before));
      await settle();
    },
  });
  await expect(send()).rejects.toMatchObject({
    code: 'locked',
    message: `Another push to ${APP} finished while this one was in progress.`,
  });
  expect(parsePushed(APP, kv.entries.get(`covey/pushed/${APP}`)?.value ?? '')).toEqual(before);
});

it('a tenant owns a pushed branch, and may have three more of them than their app limit', async () => {
  const tenant = (name: string): Caller => {
    const limits = { repositories: ['**'], domains: [], nodes: [], apps: 1 };
    return { name, role: 'tenant', tenant: { name, limits } as Tenant };
  };
  const { kv, send } = node();
  await send({}, tenant('anna'));
  expect(kv.entries.get(`covey/left/${project}`)?.value).toBe('anna');
  await send({}, tenant('anna'));
  for (const name of ['second', 'third', 'fourth']) await send({ repo: `covey:${name}` }, tenant('anna'));
  await expect(send({ repo: 'covey:other' }, tenant('anna'))).rejects.toThrow(
    /anna has sent files for too many apps that are not deployed: .*second/,
  );
  await send({ repo: 'covey:other' }, tenant('ben'));
});

const anna: Caller = {
  name: 'anna',
  role: 'tenant',
  tenant: { name: 'anna', limits: limitsSchema.parse({}) },
};

it("rejects a tenant's upload under a name that a node's volumes start with", async () => {
  const { kv, added, send } = node();
  await expect(send({ repo: 'covey://apps/db', branch: 'covey-up' }, anna)).rejects.toThrow('already taken');
  expect([added, kv.entries.size]).toEqual([[], 0]);
});

it("a tenant's upload does not take a name that another owner got while it was in progress", async () => {
  const { kv, send } = node({
    add: async (...[, , , settle]) => {
      kv.write('covey/left/shop', 'ben');
      await settle();
    },
  });
  await expect(send({ repo: 'covey://apps/shop', branch: 'covey-up' }, anna)).rejects.toThrow(
    'already taken',
  );
  expect([...kv.entries.values()].map(({ value }) => value)).toEqual(['ben']);
});
