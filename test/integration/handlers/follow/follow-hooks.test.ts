import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, it } from 'vitest';
import { type Follow, parseFollow } from '../../../../src/app/follow.ts';
import { formatRecord, recordSchema } from '../../../../src/app/record.ts';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import { followHandler } from '../../../../src/handlers/follow/follow.ts';
import { createGitWebhookHandler } from '../../../../src/handlers/follow/git-webhooks.ts';
import { generateSecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWebUiServer } from '../../../../src/peer/web-server.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { cleanup, node1, start, useCertificates } from '../../peer/server-clients.ts';
import { createTestUsers } from '../../rpc/tokens.ts';

useCertificates();

const REPO = 'ssh://git@git.example.com/shop/web.git';
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
const apps = {
  'web_main.11111': { repo_url: REPO, branch: 'main', master: 'node1' },
  'web_test.22222': { repo_url: REPO, branch: 'test', master: 'node2' },
  // These apps have another owner and another repository, respectively.
  'web_test.33333': { repo_url: REPO, branch: 'test', master: 'node2', owner: 'agency' },
  'api_main.44444': { repo_url: 'https://git.example.com/shop/api', branch: 'main', master: 'node1' },
};
const [app, other] = Object.keys(apps) as [string, string];

/**
 * Starts a peer that receives webhooks and has no user tokens. In the result, `ask` calls the
 * Follow handler, `kept` returns an app's stored follow settings, and `written` lists the keys that
 * webhooks have written.
 */
async function startPeer() {
  const kv = fakeKv();
  const written: string[] = [];
  const recordingKv = {
    ...kv,
    transaction: (...args: Parameters<typeof kv.transaction>) => {
      written.push(...args[0].map(({ key }) => key));
      return kv.transaction(...args);
    },
  };
  for (const [name, record] of Object.entries(apps))
    kv.write(`app/${name}`, formatRecord(recordSchema.parse(record)));
  const key = generateSecretKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'node1', kv, keys });
  const logger = createLogger({ level: 'silent' });
  const deps = fakeContext({ node: 'node1', port: 7700, kv, vault, logger });
  const storedFollow = (name: string): Follow | undefined => {
    const value = kv.entries.get(`covey/follow/${name}`)?.value;
    return value === undefined ? undefined : parseFollow(name, value);
  };
  const follows = () =>
    new Map(
      Object.keys(apps).flatMap((name) => {
        const stored = storedFollow(name);
        return stored ? [[name, stored] as const] : [];
      }),
    );
  const view = (): ClusterView => ({
    apps: Object.keys(apps).map((name) => readApp(name, kv.entries.get(`app/${name}`)?.value ?? '', 1)),
    maintenance: new Set(),
    members: [],
  });
  const stopping = new AbortController();
  cleanup.add(() => stopping.abort());
  const handleGitWebhook = createGitWebhookHandler({
    kv: recordingKv,
    vault,
    follows: { get: follows },
    view,
    logger,
    signal: stopping.signal,
  });
  const { admission } = createTestUsers();
  const pages = createWebUiServer({
    node: 'node1',
    ca: () => node1.ca,
    access: admission,
    logger,
    handleGitWebhook,
    listens: () => ({ host: '127.0.0.1', port: server.port }),
  });
  cleanup.add(() => pages.close());
  const acceptsWebhooks = () => [...follows().values()].some(({ webhook }) => webhook !== undefined);
  const server = await start({}, { ...admission, onBrowser: pages.accept, acceptsWebhooks });
  const agent = new Agent({ ca: node1.ca, keepAlive: true, maxSockets: 20 });
  cleanup.add(() => agent.destroy());

  async function send(path: string, headers: Record<string, string>, body: string | Buffer, method = 'POST') {
    const outgoing = request({ port: server.port, path, method, headers, agent });
    outgoing.on('error', () => undefined); // the response is awaited below
    outgoing.end(body);
    const [response] = await once(outgoing, 'response');
    return { status: response.statusCode as number, text: (await text(response)).trim() };
  }
  const callFollow = (name: string, overrides: object = {}) =>
    followHandler(deps)(
      {
        app: name,
        off: false,
        notBetween: '',
        zone: '',
        webhook: false,
        asDeclared: false,
        trials: '',
        report: '',
        reportOtherHost: false,
        ...overrides,
      },
      call,
    );
  return { send, ask: callFollow, kept: storedFollow, written };
}

let peer: Awaited<ReturnType<typeof startPeer>>;
let path: string;
let secret: string;
beforeEach(async () => {
  peer = await startPeer();
  const reply = await peer.ask(app, { webhook: true });
  path = new URL(reply.url ?? '').pathname;
  secret = reply.secret ?? '';
});

const json = { 'content-type': 'application/json' };
const sign = (body: string, key = secret) => createHmac('sha256', key).update(body).digest('hex');
const zeros = '0'.repeat(40);
const commit = 'd75f3884f7aa0f1e2d3c4b5a69788796a5b4c3d2';
const pushPayload = (ref: string) =>
  JSON.stringify({ ref, before: zeros, after: commit, commits: [{ id: commit, message: 'Mend the till' }] });

/** The headers that each git server sends with a push. */
const pushHeaders: Record<string, (body: string) => Record<string, string>> = {
  GitHub: (body) => ({ ...json, 'x-github-event': 'push', 'x-hub-signature-256': `sha256=${sign(body)}` }),
  Gitea: (body) => ({ ...json, 'x-gitea-event': 'push', 'x-gitea-signature': sign(body) }),
  Forgejo: (body) => ({ ...json, 'x-forgejo-event': 'push', 'x-forgejo-signature': sign(body) }),
  GitLab: () => ({ ...json, 'x-gitlab-event': 'Push Hook', 'x-gitlab-token': secret }),
};

describe.each(Object.entries(pushHeaders))('a push webhook from %s', (_, headersOf) => {
  it('is accepted immediately and requests a check for new commits', async () => {
    const before = peer.kept(app)?.asked ?? 0;
    const body = pushPayload('refs/heads/main');
    expect(await peer.send(path, headersOf(body), body)).toEqual({
      status: 202,
      text: `${app}: checking branch main for new commits.`,
    });
    await expect.poll(() => peer.kept(app)?.asked).toBeGreaterThan(before);
  });

  it('gets the same 401 response for a wrong secret, a missing signature and an unknown app', async () => {
    const before = peer.kept(app);
    const body = pushPayload('refs/heads/main');
    const good = headersOf(body);
    const validSecret = secret;
    secret = 'guessed';
    const wrong = await peer.send(path, headersOf(body), body);
    secret = validSecret;
    expect(wrong).toEqual({
      status: 401,
      text: 'The request is not signed with a valid webhook secret.',
    });
    for (const each of ['/hooks/', '/hooks/none_main.00000', `/hooks/${other}`, '/hooks/%'])
      expect(await peer.send(each, good, body)).toEqual(wrong);
    expect(await peer.send(path, json, body)).toEqual(wrong);
    expect(peer.kept(app)).toEqual(before);
  });
});

it('accepts a GitHub payload that is form-encoded', async () => {
  const body = new URLSearchParams({ payload: pushPayload('refs/heads/main') }).toString();
  const headers = {
    'content-type': 'application/x-www-form-urlencoded',
    'x-hub-signature-256': `sha256=${sign(body)}`,
  };
  expect((await peer.send(path, headers, body)).status).toBe(202);
});

it('accepts a payload that has only the ref, as sent by curl --data', async () => {
  const headers = { 'content-type': 'application/x-www-form-urlencoded', 'x-gitlab-token': secret };
  expect((await peer.send(path, headers, '{"ref": "refs/heads/main"}')).status).toBe(202);
});

it('one webhook triggers all following apps with the same repository and owner', async () => {
  const push = (ref: string) => peer.send(path, pushHeaders.GitLab?.('') ?? {}, pushPayload(ref));
  const ignored = { status: 200, text: 'Ignored: no app follows branch test.' };
  expect(await push('refs/heads/test')).toEqual(ignored);
  await peer.ask('web_test.33333');
  expect(await push('refs/heads/test')).toEqual(ignored);
  await peer.ask(other);
  expect(await push('refs/heads/test')).toEqual({
    status: 202,
    text: `${other}: checking branch test for new commits.`,
  });
});

it.each(['{"zen": "Keep it logically awesome.", "hook_id": 1}', '{"ref": "main"}', 'no JSON', '[]', ''])(
  'ignores a signed payload that is not a push: %s',
  async (body) => {
    expect(await peer.send(path, pushHeaders.GitHub?.(body) ?? {}, body)).toEqual({
      status: 200,
      text: 'Ignored: the event is not a push or a merge request.',
    });
  },
);

it('rejects a body above 1 MiB with or without Content-Length, and a GET request', async () => {
  const body = 'x'.repeat(1024 * 1024 + 1);
  const tooLarge = { status: 413, text: 'The webhook body exceeds the limit of 1 MiB.' };
  expect(await peer.send(path, pushHeaders.GitHub?.(body) ?? {}, body)).toEqual(tooLarge);
  const chunked = { ...pushHeaders.GitHub?.(body), 'transfer-encoding': 'chunked' };
  expect(await peer.send(path, chunked, body)).toEqual(tooLarge);
  const largestBody = body.slice(1);
  expect((await peer.send(path, pushHeaders.GitHub?.(largestBody) ?? {}, largestBody)).status).toBe(200);
  expect(await peer.send(path, {}, '', 'GET')).toEqual({ status: 405, text: 'Webhooks must use POST.' });
});

it('coalesces a thousand webhooks into a few Consul writes, with one after the last webhook', async () => {
  const body = pushPayload('refs/heads/main');
  peer.written.length = 0;
  const startedAt = Date.now();
  const responses = await Promise.all(
    Array.from({ length: 1_000 }, () => peer.send(path, pushHeaders.Gitea?.(body) ?? {}, body)),
  );
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([202]));
  const finishedAt = Date.now();
  expect((await peer.send(path, pushHeaders.Gitea?.(body) ?? {}, body)).status).toBe(202);
  await expect.poll(() => peer.kept(app)?.asked, { timeout: 10_000 }).toBeGreaterThan(finishedAt - 1);
  expect(peer.written.length).toBeLessThanOrEqual(2 + (Date.now() - startedAt) / 2_000);
}, 120_000);

it('invalidates the secret when a new one is created or following is turned off', async () => {
  const body = pushPayload('refs/heads/main');
  const old = pushHeaders.GitLab?.(body) ?? {};
  expect((await peer.send(path, old, body)).status).toBe(202);
  secret = (await peer.ask(app, { webhook: true })).secret ?? '';
  expect((await peer.send(path, old, body)).status).toBe(401);
  const current = pushHeaders.GitLab?.(body) ?? {};
  expect((await peer.send(path, current, body)).status).toBe(202);
  // Another app must have a webhook, or the peer would not respond to clients without a
  // certificate.
  await peer.ask(other, { webhook: true });
  await peer.ask(app, { off: true });
  expect((await peer.send(path, current, body)).status).toBe(401);
});

it('does not respond to a client without a certificate if there are no webhooks and no tokens', async () => {
  await peer.ask(app, { off: true });
  await expect(peer.send(path, {}, '')).rejects.toThrow();
});

/**
 * The update time of merge request 7, from branch `new/cart`, in each git server's payload below.
 */
const updatedAt = '2026-03-01T09:00:00Z';
const mergeRequestPayloads: Record<
  string,
  (overrides?: { isOpen?: boolean; fork?: string; at?: string }) => string
> = {
  GitLab: ({ isOpen = true, fork, at: updated_at = '2026-03-01 09:00:00 UTC' } = {}) =>
    JSON.stringify({
      object_kind: 'merge_request',
      event_type: 'merge_request',
      object_attributes: {
        id: 99,
        iid: 7,
        source_branch: 'new/cart',
        target_branch: 'main',
        updated_at,
        source_project_id: fork ? 15 : 14,
        target_project_id: 14,
        last_commit: { id: commit },
        ...(isOpen ? { state: 'opened', action: 'open' } : { state: 'merged', action: 'merge' }),
      },
    }),
  ...Object.fromEntries(
    ['GitHub', 'Gitea', 'Forgejo'].map((name) => [
      name,
      ({ isOpen = true, fork = 'shop/web', at: updated_at = updatedAt } = {}) =>
        JSON.stringify({
          action: isOpen ? 'opened' : 'closed',
          number: 7,
          pull_request: {
            id: 99,
            number: 7,
            state: isOpen ? 'open' : 'closed',
            updated_at,
            head: { ref: 'new/cart', sha: commit, repo: { full_name: fork } },
            base: { ref: 'main', sha: zeros, repo: { full_name: 'shop/web' } },
          },
        }),
    ]),
  ),
};

describe.each(Object.entries(mergeRequestPayloads))(
  'a merge request webhook from %s',
  (server, payloadOf) => {
    const sendMergeRequest = (overrides?: Parameters<typeof payloadOf>[0]) => {
      const body = payloadOf(overrides);
      return peer.send(path, pushHeaders[server]?.(body) ?? {}, body);
    };
    const storedRequests = () =>
      peer.kept(app)?.requests.map(({ number, branch, isOpen }) => [number, branch, isOpen]);

    it('is stored once for an app with previews enabled, and updated when the request is closed', async () => {
      const ignored = { status: 200, text: 'Ignored: no app has merge request previews enabled.' };
      expect(await sendMergeRequest()).toEqual(ignored);
      await peer.ask(app, { trials: '7d' });
      const accepted = { status: 202, text: `${app}: deploying the preview of branch new/cart.` };
      expect(await sendMergeRequest()).toEqual(accepted);
      await expect.poll(storedRequests).toEqual([[7, 'new/cart', true]]);
      expect(peer.kept(app)?.requests[0]).toMatchObject({ commit, changed: Date.parse(updatedAt) });
      peer.written.length = 0;
      for (let count = 0; count < 20; count++) expect(await sendMergeRequest()).toEqual(accepted);
      expect(peer.written).toEqual([]);
      const later = '2026-03-01T10:00:00Z';
      expect(await sendMergeRequest({ isOpen: false, at: later })).toEqual({
        status: 202,
        text: `${app}: removing the preview of branch new/cart.`,
      });
      await expect.poll(storedRequests, { timeout: 5_000 }).toEqual([[7, 'new/cart', false]]);
    });

    it('is ignored if the branch comes from a fork', async () => {
      await peer.ask(app, { trials: '7d' });
      expect(await sendMergeRequest({ fork: 'stranger/web' })).toEqual({
        status: 200,
        text: 'Ignored: the merge request comes from a fork.',
      });
      expect(storedRequests()).toEqual([]);
    });
  },
);

describe('merge request previews', () => {
  const sendMergeRequest = (number: number, branch: string, targetBranch = 'main', state = 'open') => {
    const side = { repo: { full_name: 'shop/web' } };
    const fields = { number, state, updated_at: updatedAt, head: { ref: branch, sha: commit, ...side } };
    const body = JSON.stringify({ pull_request: { ...fields, base: { ref: targetBranch, ...side } } });
    return peer.send(path, pushHeaders.Gitea?.(body) ?? {}, body);
  };

  it('are limited to ten per app', async () => {
    await peer.ask(app, { trials: '7d' });
    peer.written.length = 0;
    const responses = [];
    for (let number = 1; number <= 100; number++)
      responses.push(await sendMergeRequest(number, `b${number}`));
    expect(responses.map(({ status }) => status)).toEqual([...Array(10).fill(202), ...Array(90).fill(200)]);
    expect(responses.at(-1)?.text).toBe(
      `Ignored: ${app} has reached the limit of 10 merge request previews.`,
    );
    await expect.poll(() => peer.kept(app)?.requests.length, { timeout: 5_000 }).toBe(10);
    expect(peer.written.length).toBeLessThan(4);
  });

  it('are not created for an invalid branch name or a branch that an app already runs', async () => {
    await peer.ask(app, { trials: '7d' });
    expect((await sendMergeRequest(1, '--upload-pack=x')).text).toContain('it starts with a dash');
    expect((await sendMergeRequest(1, 'test')).text).toBe(`Ignored: ${other} already runs branch test.`);
    expect(peer.kept(app)?.requests).toEqual([]);
  });

  it("belong to the app that runs the target branch, or else to the webhook's app", async () => {
    await peer.ask(app, { trials: '7d' });
    await peer.ask(other, { trials: '7d' });
    expect((await sendMergeRequest(1, 'cart', 'test')).text).toBe(
      `${other}: deploying the preview of branch cart.`,
    );
    expect((await sendMergeRequest(2, 'till', 'main')).text).toBe(
      `${app}: deploying the preview of branch till.`,
    );
    expect((await sendMergeRequest(3, 'door', 'nobodys')).text).toBe(
      `${app}: deploying the preview of branch door.`,
    );
  });

  it('are still removed on close after previews have been disabled', async () => {
    await peer.ask(app, { trials: '7d' });
    await sendMergeRequest(1, 'cart');
    await expect.poll(() => peer.kept(app)?.requests.length).toBe(1);
    await peer.ask(app, { trials: 'none' });
    expect((await sendMergeRequest(2, 'till')).status).toBe(200);
    expect((await sendMergeRequest(1, 'cart', 'main', 'closed')).text).toBe(
      `${app}: removing the preview of branch cart.`,
    );
    await expect.poll(() => peer.kept(app)?.requests[0]?.isOpen, { timeout: 5_000 }).toBe(false);
  });
});
