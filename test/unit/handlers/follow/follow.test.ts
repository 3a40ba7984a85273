import { expect, it } from 'vitest';
import { FOLLOW_DISABLED, parseFollow } from '../../../../src/app/follow.ts';
import { formatRecord, recordSchema } from '../../../../src/app/record.ts';
import type { FollowRequest__Output } from '../../../../src/generated/covey/v1/FollowRequest.ts';
import {
  followAsDeclared,
  followHandler,
  recordMergeRequests,
  requestBranchCheck,
  skipCommit,
} from '../../../../src/handlers/follow/follow.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { appsHandler } from '../../../../src/handlers/status/apps.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CallContext } from '../../../../src/rpc/handler.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { statusFrom } from '../../../support/status.ts';

const call: CallContext = {
  signal: new AbortController().signal,
  caller: { name: 'alice (token 1)', user: 'alice', role: 'operator' },
};
const REPO = 'ssh://git@git.example.com:2222/house/shop.git';
const record = formatRecord(recordSchema.parse({ repo_url: REPO, branch: 'main', master: 'n1' }));

function cluster() {
  const kv = fakeKv();
  kv.write('app/shop', record);
  const logger = createLogger({ level: 'silent' });
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'n1', kv, keys });
  const deps = fakeContext({ node: 'n1', port: 7700, kv, vault, logger });
  const defaults = {
    app: 'shop',
    off: false,
    notBetween: '',
    zone: '',
    webhook: false,
    asDeclared: false,
    trials: '',
    report: '',
    reportOtherHost: false,
  };
  return {
    kv,
    vault,
    ask: (overrides: Partial<FollowRequest__Output> = {}, caller = call.caller) =>
      followHandler(deps)({ ...defaults, ...overrides }, { ...call, caller }),
    kept: () => parseFollow('shop', kv.entries.get('covey/follow/shop')?.value ?? ''),
  };
}

it('stores who enabled automatic deploys, and retains the blocked hours until they are changed', async () => {
  const { ask, kept, kv } = cluster();
  const first = await ask({ notBetween: '08:00-18:00', zone: 'Europe/Berlin' });
  expect(first).toMatchObject({ app: 'shop', branch: 'main', notBetween: '08:00-18:00 Europe/Berlin' });
  const { asked } = kept();
  expect(await ask()).toMatchObject({ notBetween: '08:00-18:00 Europe/Berlin' });
  expect(kept()).toMatchObject({ by: 'alice', role: 'operator' });
  expect(kept().asked).toBeGreaterThan(asked);
  expect(await ask({ notBetween: 'none' })).toMatchObject({ notBetween: '' });
  expect(kept().hours).toBeUndefined();
  await ask({ off: true });
  expect(kv.entries.has('covey/follow/shop')).toBe(false);
});

it('warns that the command overrides x-covey.follow, if the compose file has that key', async () => {
  const { ask, kv } = cluster();
  expect((await ask({ webhook: true })).warningDetails).toBeUndefined();
  const follow = { not_between: '', zone: '', report: '' };
  kv.write('app/shop', JSON.stringify({ ...JSON.parse(record), follow }));
  expect((await ask({ webhook: true })).warningDetails).toMatchObject([
    { reason: 'follow-overridden', app: 'shop', fix: expect.stringContaining('removes the webhook') },
  ]);
  expect((await ask({ asDeclared: true })).warningDetails).toBeUndefined();
});

it('rejects invalid requests without changing anything', async () => {
  const { ask, kv } = cluster();
  await expect(ask({ app: 'shopp' })).rejects.toThrow('There is no app shopp.');
  await expect(ask({ notBetween: 'nights' })).rejects.toThrow('"nights" is not a valid time range.');
  await expect(ask({ off: true, notBetween: '08:00-18:00' })).rejects.toThrow(
    '`off` cannot be combined with options that configure automatic deploys.',
  );
  expect([...kv.entries.keys()]).toEqual(['app/shop']);
});

it("reports commit statuses only to the API of the app's git server, and only with a token", async () => {
  const { ask, kept, vault } = cluster();
  const report = 'https://git.example.com/api/v4';
  for (const other of [
    ...['https://example.com/api/v4', 'https://git.example.com.evil.example/api/v4', 'http://10.0.0.1/'],
    ...['file:///etc/passwd', 'https://user@git.example.com/api/v4', 'git.example.com', 'x'],
  ])
    await expect(ask({ report: other })).rejects.toThrow('is not a valid API URL for git.example.com.');
  await expect(ask({ report })).rejects.toThrow(
    "shop has no secret git-server-token, which covey needs to call the git server's API.",
  );
  await vault.set({ app: 'shop', name: 'git-server-token' }, Buffer.from('t'), 'alice', call.signal);
  expect(await ask({ report: `${report}/` })).toMatchObject({ report });
  expect(await ask()).toMatchObject({ report });
  expect(await ask({ report: 'none' })).toMatchObject({ report: '' });
  expect(kept().report).toBeUndefined();
});

it('accepts an API on another host only if an operator explicitly allows it', async () => {
  const { ask, vault } = cluster();
  await vault.set({ app: 'shop', name: 'git-server-token' }, Buffer.from('t'), 'alice', call.signal);
  const request = { report: 'https://code.example.org/api/v4', reportOtherHost: true };
  await expect(ask(request, { name: 'agency', role: 'tenant' })).rejects.toMatchObject({ code: 'denied' });
  await expect(ask({ ...request, report: 'file:///etc/passwd' })).rejects.toMatchObject({ code: 'invalid' });
  expect(await ask(request)).toMatchObject({ report: request.report });
});

it('stores the lifetime of merge request previews, and rejects previews of a preview', async () => {
  const { ask, kept, kv } = cluster();
  expect(await ask({ trials: '7d' })).toMatchObject({ trials: '7d' });
  expect(await ask()).toMatchObject({ trials: '7d' });
  await expect(ask({ trials: 'off' })).rejects.toThrow(
    'Previews of merge requests must have a limited lifetime.',
  );
  await expect(ask({ trials: 'a week' })).rejects.toThrow('"a week" is not a valid interval');
  expect(kept().trials).toBe('7d');
  expect(await ask({ trials: 'none' })).toMatchObject({ trials: '' });
  expect(kept().trials).toBeUndefined();
  const preview = { of: 'web', label: 'cart', hosts: {}, until: 0 };
  kv.write('app/shop', JSON.stringify({ ...JSON.parse(record), trial: preview }));
  await expect(ask({ trials: '7d' })).rejects.toThrow(
    'shop is a preview, so it cannot have previews of its own.',
  );
});

it('a webhook or a rollback does not enable automatic deploys', async () => {
  const { kv } = cluster();
  const reported = { number: 1, branch: 'cart', isOpen: true, commit: 'a', changed: 1 };
  await recordMergeRequests(kv, 'shop', [reported], call.signal);
  await requestBranchCheck(kv, 'shop', call.signal);
  await skipCommit(kv, 'shop', 'a', call.signal);
  expect([...kv.entries.keys()]).toEqual(['app/shop']);
});

it('an unreadable follow state is replaced only by the follow command', async () => {
  const { kv, ask, kept } = cluster();
  kv.write('covey/follow/shop', 'x');
  await skipCommit(kv, 'shop', 'a', call.signal);
  expect(kv.entries.get('covey/follow/shop')?.value).toBe('x');
  await ask();
  expect(kept().by).toBe('alice');
});

it('the status and the app list report waiting and failed commits', async () => {
  const commit = 'd75f3884f7aa';
  const followWith = (waiting?: object) =>
    parseFollow('shop', JSON.stringify({ by: 'alice', role: 'admin', waiting }));
  const statusWith = async (waiting?: object) => {
    const memory = fakeMemory({ records: { shop: record }, follows: { shop: followWith(waiting) } });
    const { details = [] } = await statusFrom(memory);
    const [app] =
      (await appsHandler({ allowedNodes: () => [], memory, follows: memory.follows })({}, call)).apps ?? [];
    const messages = (severity: string) =>
      details
        .filter((each) => each.kind === 'follow' && each.severity === severity)
        .map(({ message }) => message);
    return { problems: messages('error'), notices: messages('notice'), following: app?.following };
  };
  const none = { problems: [], notices: [] };
  expect(await statusWith()).toEqual({ ...none, following: { by: 'alice', notBetween: '', trials: '' } });
  const waits = { commit, why: 'the app is in maintenance' };
  expect(await statusWith(waits)).toEqual({
    problems: [],
    notices: ['Commit d75f3884f7 of branch main is not deployed to shop yet: the app is in maintenance.'],
    following: { by: 'alice', notBetween: '', trials: '', failed: false, ...waits },
  });
  expect(await statusWith({ commit, why: 'web exited with 3', failed: true })).toMatchObject({
    problems: ['Commit d75f3884f7 of branch main was not deployed to shop: web exited with 3.'],
    notices: [],
  });
  expect((await statusWith({ commit: '', why: 'no answer', failed: true })).problems).toEqual([
    'Cannot check branch main of shop for new commits: no answer.',
  ]);
});

it('the status reports open merge requests whose preview has failed', async () => {
  const one = { number: 7, branch: 'cart', isOpen: true, commit: 'a', changed: 1 };
  const requests = [{ ...one, why: 'web exited with 3' }, one, { ...one, isOpen: false, why: 'gone' }];
  const follow = parseFollow('shop', JSON.stringify({ by: 'alice', role: 'admin', requests }));
  const memory = fakeMemory({ records: { shop: record }, follows: { shop: follow } });
  const { details } = await statusFrom(memory);
  expect(details?.filter(({ kind }) => kind === 'follow')).toMatchObject([
    {
      reason: 'preview-failed',
      app: 'shop',
      subject: '7',
      message: expect.stringContaining('web exited with 3'),
    },
  ]);
});

it("uses the compose file's settings until the command overrides them, and again with --as-declared", async () => {
  const { ask, kept, kv } = cluster();
  const { signal } = call;
  await expect(ask({ asDeclared: true })).rejects.toThrow(
    'The compose file of shop does not enable automatic deploys.',
  );
  const fields = {
    repo_url: REPO,
    branch: 'main',
    master: 'n1',
    deployed_by: { name: 'bob', role: 'operator' },
  };
  const declared = recordSchema.parse({ ...fields, follow: { not_between: '', zone: '', report: '' } });
  kv.write('app/shop', formatRecord(declared));
  await followAsDeclared(kv, { name: 'shop', record: declared }, signal);
  expect(kept()).toMatchObject({ by: 'bob', declared: true });
  // The command's settings survive deploys, including `--off`.
  for (const overrides of [{}, { off: true }]) {
    await ask(overrides);
    const stored = kv.entries.get('covey/follow/shop')?.value;
    await followAsDeclared(kv, { name: 'shop', record: declared }, signal);
    expect(kv.entries.get('covey/follow/shop')?.value).toBe(stored);
    expect(stored).not.toContain('declared');
  }
  expect(() => kept()).toThrow();
  await ask();
  const reported = { number: 1, branch: 'cart', isOpen: true, commit: 'a', changed: 1 };
  await recordMergeRequests(kv, 'shop', [reported], signal);
  await ask({ asDeclared: true });
  expect(kept()).toMatchObject({ by: 'bob', declared: true, requests: [reported] });
  const plain = recordSchema.parse(fields);
  await followAsDeclared(kv, { name: 'shop', record: plain }, signal);
  expect(kv.entries.has('covey/follow/shop')).toBe(false);
});

it("the compose file's settings do not replace a concurrent `follow off`", async () => {
  const { kv } = cluster();
  const follow = { not_between: '', zone: '', report: '' };
  const deployer = { name: 'bob', role: 'operator' };
  const declared = recordSchema.parse({ ...JSON.parse(record), follow, deployed_by: deployer });
  const get: typeof kv.get = async (key, options) => {
    const entry = await kv.get(key, options);
    if (!entry) kv.write(key, FOLLOW_DISABLED);
    return entry;
  };
  await followAsDeclared({ ...kv, get }, { name: 'shop', record: declared }, call.signal);
  expect(kv.entries.get('covey/follow/shop')?.value).toBe(FOLLOW_DISABLED);
});
