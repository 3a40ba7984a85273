import { expect, it } from 'vitest';
import { formatHold, type Hold, type HoldState, parseHold } from '../../../../src/app/hold.ts';
import { createRequestHold } from '../../../../src/engine/operations/hold.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { Problem } from '../../../../src/lib/problem.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const KEY = 'covey/hold/shop';
const { signal } = new AbortController();
const move = { node: 'n2', from: 'n1' };
const redeploy = { node: 'n1', from: 'n1' };

/**
 * Each node's response in each hold state: `silent`, `paused` for one call, or an error. `record` is the state before any
 * hold.
 */
type Responses = Partial<Record<string, Partial<Record<HoldState | 'record', string>>>>;

/** Nodes n1 to n3 with an in-memory Consul. `did` lists the writes and the responses in order. */
function cluster(
  responses: Responses = {},
  {
    before,
    lost = false,
    history = [],
    acknowledge = 60,
  }: { before?: Hold; lost?: boolean; history?: object[]; acknowledge?: number } = {},
) {
  const did: string[] = [];
  const warnings: string[] = [];
  let hasResumed = false;
  let stored = before && formatHold(before);
  const state = () => (stored === undefined ? 'record' : (parseHold(stored)?.state ?? 'record'));
  const deps = fakeContext({
    timeouts: { acknowledge, hold: 20 },
    members: async () => ['n1', 'n2', 'n3'].map((name) => ({ name, state: 'alive' })),
    kv: {
      get: async (key: string) => {
        if (key !== KEY) return { value: JSON.stringify({ operations: history }) };
        return stored === undefined ? undefined : { value: stored, modifyIndex: 7 };
      },
      transaction: async (ops: { op: string; key: string; value: string }[]) => {
        if (lost) return { ok: false, failures: [{ op: 0 }] };
        expect(ops.map(({ op, key }) => `${op} ${key}`)).toEqual(['check lock', `set ${KEY}`]);
        stored = ops[1]?.value;
        did.push(state());
        return { ok: true, indexes: new Map([[KEY, 8]]) };
      },
    },
    peer: fakePeers({
      AwaitGeneration: async (node, { generation }, { signal: until }) => {
        const queriedState = generation === 5 ? 'record' : state();
        expect(generation).toBe(queriedState === 'record' ? 5 : 8);
        const response = responses[node]?.[queriedState] ?? '';
        if (response === 'silent')
          await new Promise((_, reject) => until.addEventListener('abort', () => reject(until.reason)));
        if (response === 'paused' && !hasResumed) {
          hasResumed = true;
          throw new CoveyError('unavailable', `${node} did not respond.`, { reason: 'no-response' });
        }
        did.push(`${node} ${queriedState}`);
        return { error: response === 'paused' ? '' : response };
      },
    }),
  });
  const lock = { guard: { op: 'check', key: 'lock' } } as unknown as Parameters<
    typeof createRequestHold
  >[1]['lock'];
  const warn = (warning: Problem) => void warnings.push(warning.message);
  const held = createRequestHold(deps, { app: 'shop', lock, requestId: 'r', warn });
  return { did, warnings, held, stored: () => stored && parseHold(stored) };
}

it('a move prepares both masters before it holds requests, and then queries all live nodes', async () => {
  const { held, did, warnings, stored } = cluster();
  expect(held.waited() !== undefined).toBe(false);
  await held.begin(move, 5, signal);
  expect(did).toEqual([
    ...['n1 record', 'n2 record', 'preparing', 'n1 preparing', 'n2 preparing'],
    ...['held', 'n1 held', 'n2 held', 'n3 held'],
  ]);
  expect(stored()).toEqual({ ...move, operation: 'r', state: 'held' });
  expect([held.waited() !== undefined, warnings]).toEqual([true, []]);
});

const past = (fields: object) => ({
  operation: 'deploy',
  by: '',
  begun: 0,
  id: 'o',
  coordinator: 'n1',
  ended: 0,
  outcome: 'done',
  pending: false,
  ...fields,
});

it.each<[string, object[], number | undefined, number | undefined]>([
  ['not for a quick app', [past({ startup: 3_000, held: 9_000 })], undefined, undefined],
  ['by twice the slowest recent startup', [past({ startup: 40_000 }), past({ startup: 900 })], undefined, 80],
  ['by the wait that version 0.3.0 recorded', [past({ held: 20_000 })], 5, 45],
  ['not for a failed start', [past({ startup: 40_000, outcome: 'failed' })], undefined, undefined],
  ['not for an old start', [90_000, 1, 1, 1, 1, 1].map((startup) => past({ startup })), undefined, undefined],
  ['by at most 240 s, including a slow stop', [past({ startup: 600_000 })], 100, 240],
])('the hold of an app with settings is extended %s', async (_, history, longer, expected) => {
  const { held, stored } = cluster({}, { history });
  await held.begin({ ...redeploy, longer, isAdaptive: true }, 5, signal);
  expect(stored()).toEqual({ ...redeploy, operation: 'r', state: 'held', longer: expected });
  expect(held.startup()).toBe(expected && (expected - (longer ?? 0)) * 500);
});

it('the hold of an app without settings ignores its history', async () => {
  const { held, stored } = cluster({}, { history: [past({ startup: 40_000 })] });
  await held.begin(redeploy, 5, signal);
  expect(stored()).toEqual({ ...redeploy, operation: 'r', state: 'held' });
});

it('the next sites are published only after the master holds requests', async () => {
  const { held, did, stored } = cluster();
  await held.begin({ ...redeploy, next: '{}' }, 5, signal);
  expect(did).toEqual(['n1 record', 'held', 'n1 held', 'held']);
  expect(stored()).toMatchObject({ next: '{}' });
});

it('the hold of an app that is down is not timed, and continues if the master does not confirm it', async () => {
  const { held } = cluster({ n1: { held: 'silent' } });
  await held.begin({ ...redeploy, next: '{}', isDown: true }, 5, signal);
  expect([held.waited(), held.age()]).toEqual([undefined, undefined]);
  const value = formatHold({ ...redeploy, next: '{}', operation: 'r', state: 'open' });
  expect(held.endOps('open')).toEqual([{ op: 'set', key: KEY, value }]);
});

it('a failover reroutes requests only once the new master holds them, because the old one may return', async () => {
  const { held, did } = cluster();
  await held.begin({ ...redeploy, next: '{}', isDown: true, changesMaster: true }, 5, signal);
  expect(did).toEqual(['preparing', 'n1 preparing', 'held', 'n1 held']);
});

it('a redeploy holds requests without preparation and without querying other nodes', async () => {
  const { held, did, warnings } = cluster({ n3: { held: 'silent' } });
  await held.begin(redeploy, 5, signal);
  expect(did).toEqual(['n1 record', 'held', 'n1 held']);
  expect(warnings).toEqual([]);
});

it.each<[string, Responses, string]>([
  [
    'does not respond',
    { n3: { held: 'silent' } },
    "n3 has not confirmed the app's routes: It did not respond in time, and may be overloaded or paused. n3 still sends requests to n1, which forwards them.",
  ],
  [
    'rejects the routes',
    { n3: { held: 'port 25 is taken' } },
    "n3 cannot apply the app's routes: port 25 is taken. n3 still sends requests to n1, which forwards them.",
  ],
])('warns about an uninvolved node that %s, without waiting for it', async (_, responses, warning) => {
  const { held, did, warnings } = cluster(responses);
  await held.begin(move, 5, signal);
  if (responses.n3?.held === 'silent') expect([did.at(-1), warnings]).toEqual(['n2 held', []]);
  expect(held.waited()).toBeDefined();
  await expect.poll(() => warnings).toEqual([warning]);
});

it.each<[string, Responses, string]>([
  [
    'the new master does not respond',
    { n2: { preparing: 'silent' } },
    "n2 has not confirmed the app's routes: ",
  ],
  [
    'the old master cannot forward requests',
    { n1: { preparing: 'refused' } },
    "n1 cannot apply the app's routes: refused.",
  ],
  [
    'the new master cannot hold requests',
    { n2: { held: 'refused' } },
    "n2 cannot apply the app's routes: refused.",
  ],
  ['the old master does not respond', { n1: { held: 'silent' } }, "n1 has not confirmed the app's routes: "],
])('fails and holds nothing if %s', async (_, responses, reason) => {
  const { held } = cluster(responses);
  await expect(held.begin(move, 5, signal)).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining(`Cannot hold the requests for shop: ${reason}`),
    hint: 'Run `covey node doctor --all` to check that HAProxy and Caddy are running, then run the command again.',
  });
  expect(held.waited() !== undefined).toBe(false);
});

it('warns and holds nothing if a master cannot serve the current record, which the operation may fix', async () => {
  const { held, did, warnings } = cluster({ n1: { record: 'line 3: unknown directive' } });
  await held.begin(redeploy, 5, signal);
  expect(did).toEqual(['n1 record']);
  expect(warnings).toEqual([
    "Requests are not held during this operation: n1 cannot apply the app's routes: line 3: unknown directive.",
  ]);
  expect(held.waited() !== undefined).toBe(false);
  // The commit writes a new record, so it deletes any earlier hold.
  expect(held.endOps('open')).toEqual([{ op: 'delete', key: KEY }]);
  expect(held.endOps('returned')).toEqual([]);
});

it.each(['open', 'returned'] as const)('the commit ends the hold with the state %s', async (state) => {
  const { held } = cluster();
  await held.begin(move, 5, signal);
  const value = formatHold({ ...move, operation: 'r', state });
  expect(held.endOps(state)).toEqual([{ op: 'set', key: KEY, value }]);
});

const undoSequences = {
  n1: ['returned', 'n1 returned'],
  moved: ['returning', 'n1 returning', 'returned', 'n1 returned'],
};
it.each<[string, Hold | undefined, string[]]>([
  [
    'returns the requests of a move in two stages',
    { ...move, operation: 'r', state: 'held' },
    undoSequences.moved,
  ],
  [
    'repeats both stages if it is retried for a move',
    { ...move, operation: 'r', state: 'returning' },
    undoSequences.moved,
  ],
  [
    'returns a move that was only prepared in one stage',
    { ...move, operation: 'r', state: 'preparing' },
    undoSequences.n1,
  ],
  [
    'returns the requests of a redeploy in one stage',
    { ...redeploy, operation: 'r', state: 'held' },
    undoSequences.n1,
  ],
  ['does nothing if there is no hold', undefined, []],
  ['does nothing if the hold is undone already', { ...move, operation: 'r', state: 'returned' }, []],
  ['does nothing if the hold is committed', { ...move, operation: 'r', state: 'open' }, []],
  ["does nothing to another operation's hold", { ...move, operation: 'r2', state: 'held' }, []],
])('the undo %s', async (_, before, expected) => {
  const { held, did } = cluster({}, before && { before });
  await held.returnRequests(signal);
  expect(did).toEqual(expected);
});

it('calls a master again that did not accept the connection', async () => {
  const { held, did } = cluster({ n2: { preparing: 'paused' } }, { acknowledge: 10_000 });
  await held.begin(move, 5, signal);
  expect(did).toContain('n2 held');
});

it('the undo completes even if the old master does not respond', async () => {
  const responses = { n1: { returning: 'silent', returned: 'silent' } };
  const { held, did } = cluster(responses, { before: { ...move, operation: 'r', state: 'held' } });
  await held.returnRequests(signal);
  expect(did).toEqual(['returning', 'returned']);
});

it('an operation that has lost the lock can neither start nor undo a hold', async () => {
  const before: Hold = { ...move, operation: 'r', state: 'held' };
  const { held, stored } = cluster({}, { before, lost: true });
  const conflict = { code: 'conflict', message: 'The operation lost its lock on shop.' };
  await expect(held.begin(move, 5, signal)).rejects.toMatchObject(conflict);
  await expect(held.returnRequests(signal)).rejects.toMatchObject(conflict);
  expect(stored()).toEqual(before);
});

it('starting a hold rejects at once if the operation is aborted', async () => {
  const controller = new AbortController();
  const { held } = cluster({ n2: { held: 'silent' } });
  const starting = held.begin(move, 5, controller.signal);
  controller.abort(new Error('who asked has gone'));
  await expect(starting).rejects.toThrow('who asked has gone');
});

it('keeps the extra time for a slow stop in every state, and does not count it as waiting time', async () => {
  const { held, stored } = cluster();
  await held.begin({ ...redeploy, longer: 30 }, 5, signal);
  expect(stored()).toEqual({ ...redeploy, longer: 30, operation: 'r', state: 'held' });
  expect(held.waited()).toBe(0);
  const [op] = held.endOps('open');
  expect(op && 'value' in op && parseHold(op.value)).toMatchObject({ longer: 30, state: 'open' });
  await held.returnRequests(signal);
  expect(stored()).toMatchObject({ longer: 30, state: 'returned' });
});
