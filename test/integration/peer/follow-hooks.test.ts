import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { beforeEach, describe, expect, it } from 'vitest';
import { type Follow, parseFollow } from '../../../src/app/follow.ts';
import { formatRecord, recordSchema } from '../../../src/app/record.ts';
import { readApp, type View } from '../../../src/cluster/view.ts';
import { follow } from '../../../src/handlers/apps/follow.ts';
import type { Deps } from '../../../src/handlers/deps.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createHooks } from '../../../src/peer/follow/hooks.ts';
import { createNodePages } from '../../../src/peer/pages.ts';
import { newKey } from '../../../src/secrets/cipher.ts';
import { createVault } from '../../../src/secrets/vault.ts';
import { plainKv } from '../../support/plain-kv.ts';
import { createPeople } from '../rpc/tokens.ts';
import { cleanup, node1, start, useCertificates } from './server-clients.ts';

useCertificates();

const REPO = 'ssh://git@git.example.com/shop/web.git';
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
const apps = {
  'web_main.11111': { repo_url: REPO, branch: 'main', master: 'node1' },
  'web_test.22222': { repo_url: REPO, branch: 'test', master: 'node2' },
  // Of somebody else, and of another repository.
  'web_test.33333': { repo_url: REPO, branch: 'test', master: 'node2', owner: 'agency' },
  'api_main.44444': { repo_url: 'https://git.example.com/shop/api', branch: 'main', master: 'node1' },
};
const [app, other] = Object.keys(apps) as [string, string];

/** A peer that git servers reach, where nobody has a token. */
async function opened() {
  const kv = plainKv();
  const written: string[] = [];
  const counted = {
    ...kv,
    cas: (...args: Parameters<typeof kv.cas>) => {
      written.push(args[0]);
      return kv.cas(...args);
    },
  };
  for (const [name, record] of Object.entries(apps))
    kv.write(`app/${name}`, formatRecord(recordSchema.parse(record)));
  const key = newKey();
  const keys = { of: async () => key, make: async () => key, spread: async () => [] };
  const vault = createVault({ node: 'node1', kv, keys });
  const logger = createLogger({ level: 'silent' });
  const deps = { node: 'node1', port: 7700, kv, vault, logger } as unknown as Deps;
  const kept = (name: string): Follow | undefined => {
    const value = kv.entries.get(`covey/follow/${name}`)?.value;
    return value === undefined ? undefined : parseFollow(name, value);
  };
  const follows = () =>
    new Map(
      Object.keys(apps).flatMap((name) => {
        const one = kept(name);
        return one ? [[name, one] as const] : [];
      }),
    );
  const view = (): View => ({
    apps: Object.keys(apps).map((name) => readApp(name, kv.entries.get(`app/${name}`)?.value ?? '', 1)),
    maintenance: new Set(),
    members: [],
  });
  const stopping = new AbortController();
  cleanup.add(() => stopping.abort());
  const answerHook = createHooks({
    kv: counted,
    vault,
    follows: { get: follows },
    view,
    logger,
    signal: stopping.signal,
  });
  const { admission } = createPeople();
  const pages = createNodePages({
    node: 'node1',
    ca: () => node1.ca,
    access: admission,
    logger,
    answerHook,
    listens: () => ({ host: '127.0.0.1', port: served.port }),
  });
  cleanup.add(() => pages.close());
  const takesWebhooks = () => [...follows().values()].some(({ webhook }) => webhook !== undefined);
  const served = await start({}, { ...admission, onBrowser: pages.take, takesWebhooks });
  const agent = new Agent({ ca: node1.ca, keepAlive: true, maxSockets: 20 });
  cleanup.add(() => agent.destroy());

  async function send(path: string, headers: Record<string, string>, body: string | Buffer, method = 'POST') {
    const asking = request({ port: served.port, path, method, headers, agent });
    asking.on('error', () => undefined); // the answer is awaited below
    asking.end(body);
    const [response] = await once(asking, 'response');
    return { status: response.statusCode as number, text: (await text(response)).trim() };
  }
  const ask = (name: string, more: object = {}) =>
    follow(deps)(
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
        ...more,
      },
      call,
    );
  return { send, ask, kept, written };
}

let peer: Awaited<ReturnType<typeof opened>>;
let path: string;
let secret: string;
beforeEach(async () => {
  peer = await opened();
  const made = await peer.ask(app, { webhook: true });
  path = new URL(made.url ?? '').pathname;
  secret = made.secret ?? '';
});

const json = { 'content-type': 'application/json' };
const sum = (body: string, by = secret) => createHmac('sha256', by).update(body).digest('hex');
const zeros = '0'.repeat(40);
const commit = 'd75f3884f7aa0f1e2d3c4b5a69788796a5b4c3d2';
const pushOf = (ref: string) =>
  JSON.stringify({ ref, before: zeros, after: commit, commits: [{ id: commit, message: 'Mend the till' }] });

/** What each git server sends for a push. */
const servers: Record<string, (body: string) => Record<string, string>> = {
  GitHub: (body) => ({ ...json, 'x-github-event': 'push', 'x-hub-signature-256': `sha256=${sum(body)}` }),
  Gitea: (body) => ({ ...json, 'x-gitea-event': 'push', 'x-gitea-signature': sum(body) }),
  Forgejo: (body) => ({ ...json, 'x-forgejo-event': 'push', 'x-forgejo-signature': sum(body) }),
  GitLab: () => ({ ...json, 'x-gitlab-event': 'Push Hook', 'x-gitlab-token': secret }),
};

describe.each(Object.entries(servers))('a webhook of %s', (_, headersOf) => {
  it('has the master of the app look, and is answered at once', async () => {
    const before = peer.kept(app)?.asked ?? 0;
    const body = pushOf('refs/heads/main');
    expect(await peer.send(path, headersOf(body), body)).toEqual({
      status: 202,
      text: `${app}: checking branch main for new commits.`,
    });
    await expect.poll(() => peer.kept(app)?.asked).toBeGreaterThan(before);
  });

  it('is refused with a wrong secret, and one for no app in the same words', async () => {
    const before = peer.kept(app);
    const body = pushOf('refs/heads/main');
    const good = headersOf(body);
    const right = secret;
    secret = 'guessed';
    const wrong = await peer.send(path, headersOf(body), body);
    secret = right;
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

it('GitHub may send the JSON in a form', async () => {
  const body = new URLSearchParams({ payload: pushOf('refs/heads/main') }).toString();
  const headers = {
    'content-type': 'application/x-www-form-urlencoded',
    'x-hub-signature-256': `sha256=${sum(body)}`,
  };
  expect((await peer.send(path, headers, body)).status).toBe(202);
});

it('a script may send no more than the branch, by curl --data', async () => {
  const headers = { 'content-type': 'application/x-www-form-urlencoded', 'x-gitlab-token': secret };
  expect((await peer.send(path, headers, '{"ref": "refs/heads/main"}')).status).toBe(202);
});

it('one webhook is good for all apps of the repository and its owner that follow', async () => {
  const push = (ref: string) => peer.send(path, servers.GitLab?.('') ?? {}, pushOf(ref));
  const nobody = { status: 200, text: 'Ignored: no app follows branch test.' };
  expect(await push('refs/heads/test')).toEqual(nobody);
  await peer.ask('web_test.33333');
  expect(await push('refs/heads/test')).toEqual(nobody);
  await peer.ask(other);
  expect(await push('refs/heads/test')).toEqual({
    status: 202,
    text: `${other}: checking branch test for new commits.`,
  });
});

it.each(['{"zen": "Keep it logically awesome.", "hook_id": 1}', '{"ref": "main"}', 'no JSON', '[]', ''])(
  'what is signed and tells of no push does nothing: %s',
  async (body) => {
    expect(await peer.send(path, servers.GitHub?.(body) ?? {}, body)).toEqual({
      status: 200,
      text: 'Ignored: the event is not a push or a merge request.',
    });
  },
);

it('is at most 1 MiB long, whether it says its length or not, and comes by POST', async () => {
  const body = 'x'.repeat(1024 * 1024 + 1);
  const long = { status: 413, text: 'The webhook body exceeds the limit of 1 MiB.' };
  expect(await peer.send(path, servers.GitHub?.(body) ?? {}, body)).toEqual(long);
  const chunked = { ...servers.GitHub?.(body), 'transfer-encoding': 'chunked' };
  expect(await peer.send(path, chunked, body)).toEqual(long);
  const most = body.slice(1);
  expect((await peer.send(path, servers.GitHub?.(most) ?? {}, most)).status).toBe(200);
  expect(await peer.send(path, {}, '', 'GET')).toEqual({ status: 405, text: 'Webhooks must use POST.' });
});

it('a thousand calls are a few words to the master, the last one after the last call', async () => {
  const body = pushOf('refs/heads/main');
  peer.written.length = 0;
  const begun = Date.now();
  const answers = await Promise.all(
    Array.from({ length: 1_000 }, () => peer.send(path, servers.Gitea?.(body) ?? {}, body)),
  );
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([202]));
  const ended = Date.now();
  expect((await peer.send(path, servers.Gitea?.(body) ?? {}, body)).status).toBe(202);
  await expect.poll(() => peer.kept(app)?.asked, { timeout: 10_000 }).toBeGreaterThan(ended - 1);
  expect(peer.written.length).toBeLessThanOrEqual(2 + (Date.now() - begun) / 2_000);
}, 120_000);

it('a new secret takes the place of the one before, and to follow no more ends it', async () => {
  const body = pushOf('refs/heads/main');
  const old = servers.GitLab?.(body) ?? {};
  expect((await peer.send(path, old, body)).status).toBe(202);
  secret = (await peer.ask(app, { webhook: true })).secret ?? '';
  expect((await peer.send(path, old, body)).status).toBe(401);
  const now = servers.GitLab?.(body) ?? {};
  expect((await peer.send(path, now, body)).status).toBe(202);
  // Else nobody without a certificate would be answered at all.
  await peer.ask(other, { webhook: true });
  await peer.ask(app, { off: true });
  expect((await peer.send(path, now, body)).status).toBe(401);
});

it('where there is no webhook and no token, who has no certificate is not answered', async () => {
  await peer.ask(app, { off: true });
  await expect(peer.send(path, {}, '')).rejects.toThrow();
});

/** What each git server sends for merge request 7 of `new/cart`, with its differences. */
const at = '2026-03-01T09:00:00Z';
const requestsOf: Record<string, (more?: { isOpen?: boolean; fork?: string; at?: string }) => string> = {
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
      ({ isOpen = true, fork = 'shop/web', at: updated_at = at } = {}) =>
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

describe.each(Object.entries(requestsOf))('a merge request of %s', (server, requestOf) => {
  const tell = (more?: Parameters<typeof requestOf>[0]) => {
    const body = requestOf(more);
    return peer.send(path, servers[server]?.(body) ?? {}, body);
  };
  const known = () => peer.kept(app)?.requests.map(({ number, branch, isOpen }) => [number, branch, isOpen]);

  it('is written down for the app that has them tried out, once, until it is closed', async () => {
    const none = { status: 200, text: 'Ignored: no app has merge request previews enabled.' };
    expect(await tell()).toEqual(none);
    await peer.ask(app, { trials: '7d' });
    const told = { status: 202, text: `${app}: deploying the preview of branch new/cart.` };
    expect(await tell()).toEqual(told);
    await expect.poll(known).toEqual([[7, 'new/cart', true]]);
    expect(peer.kept(app)?.requests[0]).toMatchObject({ commit, changed: Date.parse(at) });
    peer.written.length = 0;
    for (let count = 0; count < 20; count++) expect(await tell()).toEqual(told);
    expect(peer.written).toEqual([]);
    const later = '2026-03-01T10:00:00Z';
    expect(await tell({ isOpen: false, at: later })).toEqual({
      status: 202,
      text: `${app}: removing the preview of branch new/cart.`,
    });
    await expect.poll(known, { timeout: 5_000 }).toEqual([[7, 'new/cart', false]]);
  });

  it('is none of ours where its branch is of a fork', async () => {
    await peer.ask(app, { trials: '7d' });
    expect(await tell({ fork: 'stranger/web' })).toEqual({
      status: 200,
      text: 'Ignored: the merge request comes from a fork.',
    });
    expect(known()).toEqual([]);
  });
});

describe('of merge requests', () => {
  const tell = (number: number, branch: string, into = 'main', state = 'open') => {
    const side = { repo: { full_name: 'shop/web' } };
    const about = { number, state, updated_at: at, head: { ref: branch, sha: commit, ...side } };
    const body = JSON.stringify({ pull_request: { ...about, base: { ref: into, ...side } } });
    return peer.send(path, servers.Gitea?.(body) ?? {}, body);
  };

  it('an app has ten try-outs at a time, however many there are', async () => {
    await peer.ask(app, { trials: '7d' });
    peer.written.length = 0;
    const answers = [];
    for (let number = 1; number <= 100; number++) answers.push(await tell(number, `b${number}`));
    expect(answers.map(({ status }) => status)).toEqual([...Array(10).fill(202), ...Array(90).fill(200)]);
    expect(answers.at(-1)?.text).toBe(`Ignored: ${app} has reached the limit of 10 merge request previews.`);
    await expect.poll(() => peer.kept(app)?.requests.length, { timeout: 5_000 }).toBe(10);
    expect(peer.written.length).toBeLessThan(4);
  });

  it('no branch is tried out that git would not take, or that an app runs', async () => {
    await peer.ask(app, { trials: '7d' });
    expect((await tell(1, '--upload-pack=x')).text).toContain('it starts with a dash');
    expect((await tell(1, 'test')).text).toBe(`Ignored: ${other} already runs branch test.`);
    expect(peer.kept(app)?.requests).toEqual([]);
  });

  it('the app has the try-out whose branch it would change', async () => {
    await peer.ask(app, { trials: '7d' });
    await peer.ask(other, { trials: '7d' });
    expect((await tell(1, 'cart', 'test')).text).toBe(`${other}: deploying the preview of branch cart.`);
    expect((await tell(2, 'till', 'main')).text).toBe(`${app}: deploying the preview of branch till.`);
    expect((await tell(3, 'door', 'nobodys')).text).toBe(`${app}: deploying the preview of branch door.`);
  });

  it('where none are tried out any more, those that were end all the same', async () => {
    await peer.ask(app, { trials: '7d' });
    await tell(1, 'cart');
    await expect.poll(() => peer.kept(app)?.requests.length).toBe(1);
    await peer.ask(app, { trials: 'none' });
    expect((await tell(2, 'till')).status).toBe(200);
    expect((await tell(1, 'cart', 'main', 'closed')).text).toBe(
      `${app}: removing the preview of branch cart.`,
    );
    await expect.poll(() => peer.kept(app)?.requests[0]?.isOpen, { timeout: 5_000 }).toBe(false);
  });
});
