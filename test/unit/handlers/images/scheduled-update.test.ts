import { expect, it } from 'vitest';
import { formatRecord, recordSchema } from '../../../../src/app/record.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { createScheduledUpdate } from '../../../../src/handlers/images/scheduled-update.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const fields = {
  repo_url: 'https://git.example.com/shop',
  branch: 'main',
  master: 'n1',
  urls: 'http://shop.lab',
  update: { schedule: '0 4 * * *', timezone: 'UTC' },
};
const record = recordSchema.parse({ ...fields, deployed_by: { name: 'alice', role: 'operator' } });
const web = { state: 'running', exitCode: 0, oneOff: false } as Container;
const newer = { image: 'node:24', newest: 'sha256:b', outdated: true };

/** Runs a scheduled update of `shop`. The deploy throws `ends`, if that is set. */
async function update(
  options: {
    images?: object[];
    tried?: string;
    containers?: Container[];
    ends?: Error;
    off?: boolean;
    last?: string;
    nobodys?: boolean;
    step?: string;
    role?: 'viewer';
    isRechecked?: boolean;
  } = {},
) {
  const { images = [newer], tried, containers = [web], ends, off, last, nobodys } = options;
  const kv = fakeKv();
  kv.write('app/shop', formatRecord(nobodys ? { ...record, deployed_by: null } : record));
  if (off) kv.write('maintenance/shop', '');
  if (last) {
    const images = { node: 'n1', ids: {}, origins: { i: { 'node:24': 'sha256:b' } } };
    kv.write('covey/releases/shop', JSON.stringify({ releases: [{ record, images, ended: null }] }));
    const ended = {
      id: 'r',
      coordinator: 'n1',
      by: 'alice',
      begun: 1,
      ended: 2,
      pending: false,
      outcome: 'done',
    };
    kv.write('covey/history/shop', JSON.stringify({ operations: [{ ...ended, operation: last }] }));
  }
  const deploys: unknown[] = [];
  const run = createScheduledUpdate({
    kv,
    logger: createLogger({ level: 'silent' }),
    engine: { containers: async () => containers },
    outdated: async ({ now }) => (now && !options.isRechecked ? [] : images),
    authenticateDelegator: ({ name }) => ({ name, user: name, role: options.role ?? 'operator' }),
    async *deploy({ repo, branch, sameCommit, newestImages, master, imageDigests }, { caller }) {
      deploys.push({ repo, branch, sameCommit, newestImages, master, imageDigests, by: caller.name });
      yield options.step ? { step: { id: options.step } } : {};
      if (ends) throw ends;
    },
  });
  return { outcome: await run('shop', { tried }, signal), asked: deploys };
}

it('redeploys the running commit as the user who deployed it', async () => {
  const { outcome, asked: deploys } = await update();
  expect(outcome).toBeUndefined();
  const { repo_url: repo, branch } = fields;
  const expected = { sameCommit: true, newestImages: true, master: '', imageDigests: [] };
  expect(deploys).toEqual([{ repo, branch, ...expected, by: 'alice (update)' }]);
});

it.each([
  ['there are no newer images', { images: [{ ...newer, outdated: false }] }],
  ['a user has stopped the app', { containers: [] }],
  ['the app is in maintenance', { off: true }],
  ['the record does not name the user who deployed it', { nobodys: true }],
  ['a user has rolled back from the newer images', { last: 'rollback' }],
])('does nothing if %s', async (_, options) => {
  expect(await update(options)).toEqual({ outcome: undefined, asked: [] });
});

it('deploys nothing, and does not give up on the images, if the user may no longer deploy', async () => {
  const error = expect.stringContaining('alice has the role viewer');
  expect(await update({ role: 'viewer' })).toEqual({ outcome: { error }, asked: [] });
});

it('deploys images of an earlier release if they were not rolled back', async () => {
  expect((await update({ last: 'update' })).asked).toHaveLength(1);
});

it('does not retry images that failed to start, but retries after a transient error', async () => {
  const broken = await update({ ends: new CoveyError('failed', 'web is unhealthy') });
  expect(broken.outcome).toMatchObject({ error: 'update: web is unhealthy', tried: 'node:24@sha256:b' });
  const again = await update({ tried: 'node:24@sha256:b' });
  expect(again.outcome?.error).toBe(
    'update: The newest images failed to start earlier. Waiting for newer ones.',
  );
  expect(again.asked).toEqual([]);
  const unavailable = await update({ ends: new CoveyError('unavailable', 'no route') });
  expect(unavailable.outcome).toEqual({ error: 'update: no route' });
});

const rejected = { image: 'postgres:17', newest: '', outdated: false, error: '429 Too Many Requests' };

it.each(['429 Too Many Requests', '401 Unauthorized', 'the registry has not responded yet'])(
  'fails if the registry check ends with "%s"',
  async (error) => {
    const images = [
      { ...newer, outdated: false },
      { ...rejected, error },
    ];
    expect(await update({ images })).toEqual({
      outcome: { error: `update: Cannot check for newer images. postgres:17: ${error}.` },
      asked: [],
    });
  },
);

it.each([
  ['has no digest from a registry', { running: '', error: 'connection refused' }],
  ['is unknown to its registry', { running: 'sha256:a', error: 'manifest unknown' }],
])('updates the other images, and reports one that %s without an early retry', async (_, row) => {
  const images = [newer, { ...rejected, image: 'loaded:1', ...row }];
  const { outcome, asked: deploys } = await update({ images, isRechecked: true });
  expect(deploys).toMatchObject([{ imageDigests: ['node:24@sha256:b'] }]);
  expect(outcome).toEqual({ error: expect.stringMatching(/loaded:1.*pull_policy: never/), isLasting: true });
});

it('updates the other images while one registry fails, and retries early', async () => {
  const { outcome, asked: deploys } = await update({ images: [newer, rejected], isRechecked: true });
  expect(deploys).toMatchObject([{ imageDigests: ['node:24@sha256:b'] }]);
  expect(outcome).toEqual({ error: expect.stringContaining('postgres:17: 429') });
});

it('reports a rejected check even if the other newer images were rolled back', async () => {
  const { outcome } = await update({ images: [newer, rejected], last: 'rollback' });
  expect(outcome?.error).toContain('postgres:17: 429');
});

it('does not fail for a release whose base images were never recorded', async () => {
  const images = [
    {
      image: '',
      newest: '',
      outdated: false,
      error: 'the running version is not recorded until the next deploy',
    },
  ];
  expect(await update({ images })).toEqual({ outcome: undefined, asked: [] });
});

it.each([
  [
    'the pull is rate limited',
    new CoveyError('failed', 'toomanyrequests: You have reached your pull rate limit'),
  ],
  ['the pull is unauthorized', new CoveyError('failed', 'unexpected status: 401 Unauthorized')],
  ['another operation has the lock', new CoveyError('locked', 'shop is locked')],
  ['the user is blocked', new CoveyError('denied', 'alice is blocked.')],
])('does not give up on the newer images if %s', async (_, ends) => {
  expect((await update({ ends })).outcome).toEqual({ error: `update: ${ends.message}` });
});

it('marks a transient failure after the app was stopped, so that it is not retried early', async () => {
  const { outcome } = await update({ step: 'stop@n1', ends: new CoveyError('timeout', 'no health') });
  expect(outcome).toEqual({ error: 'update: no health', disrupted: true });
});

it('gives up on images whose container fails with a text that resembles a registry error', async () => {
  const { outcome } = await update({ step: 'start@n1', ends: new CoveyError('failed', '401 Unauthorized') });
  expect(outcome?.tried).toBe('node:24@sha256:b');
});

/** Returns a scheduled update with rehearsals. `onCall` may throw to fail a rehearsal or a deploy. */
function rehearsedUpdate(
  onCall: (kind: 'rehearse' | 'deploy', kv: ReturnType<typeof fakeKv>) => void = () => undefined,
  overrides: object = {},
  images: (now: boolean) => object[] = () => [newer],
) {
  const kv = fakeKv();
  const update_overrides = { schedule: '0 5 * * *', since: 0, ...overrides };
  kv.write('app/shop', formatRecord({ ...record, update_overrides }));
  const calls: object[] = [];
  const run = createScheduledUpdate({
    kv,
    logger: createLogger({ level: 'silent' }),
    engine: { containers: async () => [web] },
    outdated: async ({ now }) => images(now),
    authenticateDelegator: ({ name }) => ({ name, user: name, role: 'operator' }),
    async *deploy({ rehearsal, rehearsalId, planOnly, imageDigests }) {
      calls.push({ isRehearsal: rehearsal !== null, rehearsalId, planOnly, imageDigests });
      yield { step: { id: 'start@n2' } };
      onCall(rehearsal ? 'rehearse' : 'deploy', kv);
      yield { outcome: rehearsal ? { rehearsal: { id: 'r1' } } : {} };
    },
  });
  return { calls, run: (options: Parameters<typeof run>[1] = {}) => run('shop', options, signal) };
}

const brokenRelease = new CoveyError('failed', 'Container web exited: dial tcp.', {
  reason: 'rehearsal-failed',
});

const failWith = (error: CoveyError) => () => {
  throw error;
};

it('rehearses the checked digests, and then deploys that rehearsal', async () => {
  const { run, calls } = rehearsedUpdate();
  expect(await run()).toBeUndefined();
  expect(calls).toEqual([
    { isRehearsal: true, rehearsalId: '', planOnly: true, imageDigests: ['node:24@sha256:b'] },
    { isRehearsal: false, rehearsalId: 'r1', planOnly: false, imageDigests: [] },
  ]);
});

it('deploys nothing after a failed rehearsal, and repeats its cause until rehearsals are off', async () => {
  const { run, calls } = rehearsedUpdate(failWith(brokenRelease));
  const failure = await run();
  const error = expect.stringContaining('Container web exited');
  expect(failure).toMatchObject({ error, tried: 'node:24@sha256:b', triedInRehearsal: true });
  expect(await run(failure)).toEqual(failure);
  expect(calls).toMatchObject([{ isRehearsal: true }]);

  const unrehearsed = rehearsedUpdate(undefined, { rehearse: false });
  expect(await unrehearsed.run({ ...failure, onlyChecks: true })).toBeUndefined();
  expect(unrehearsed.calls).toEqual([]);
  expect(await unrehearsed.run(failure)).toBeUndefined();
  expect(unrehearsed.calls).toMatchObject([{ isRehearsal: false, rehearsalId: '' }]);
});

it.each(['unavailable', 'refused', 'locked', 'cancelled', 'timeout', 'not-found', 'failed'] as const)(
  'reports a rehearsal that ends with the code %s for a retry, and does not give up on the images',
  async (code) => {
    const { run, calls } = rehearsedUpdate(failWith(new CoveyError(code, 'n2 is busy.')));
    expect(await run()).toEqual({ error: 'update: The newer images were not tested. n2 is busy.' });
    expect(calls).toHaveLength(1);
  },
);

it('reports images that need consent to convert a database, and does not try them again', async () => {
  const refusal = new CoveyError('refused', 'db needs a conversion.', { reason: 'database-conversion' });
  const { run, calls } = rehearsedUpdate((kind) => {
    if (kind === 'deploy') throw refusal;
  });
  const failure = await run();
  expect(failure).toMatchObject({ error: 'update: db needs a conversion.', tried: 'node:24@sha256:b' });
  expect(await run(failure)).toEqual(failure);
  expect(calls).toHaveLength(2);
});

it('does not deploy a rehearsal if the app has entered maintenance in the meantime', async () => {
  const { run, calls } = rehearsedUpdate((_, kv) => kv.write('maintenance/shop', ''));
  expect(await run()).toBeUndefined();
  expect(calls).toMatchObject([{ isRehearsal: true }]);
});

it('with a minimum age, updates only the images that are old enough, to their eligible digests', async () => {
  const young = { image: 'redis:8', newest: 'sha256:y', outdated: true, eligible: '' };
  const { run, calls } = rehearsedUpdate(undefined, { min_age: '3d', rehearse: false }, () => [
    { ...newer, eligible: 'sha256:a' },
    young,
  ]);
  await run();
  expect(calls).toMatchObject([{ imageDigests: ['node:24@sha256:a'] }]);
});

it('with a minimum age, deploys nothing if the image has been replaced since the cached check', async () => {
  const { run, calls } = rehearsedUpdate(undefined, { min_age: '3d' }, (now) => [
    { ...newer, eligible: now ? '' : 'sha256:b' },
  ]);
  expect(await run()).toBeUndefined();
  expect(calls).toEqual([]);
});
