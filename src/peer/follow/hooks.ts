import { createHmac, randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { hashOf, isSecretOf } from '../../access/token.ts';
import { normaliseRepo } from '../../app/identity.ts';
import { heard, type MergeRequest, MOST_TRIALS, type ToldRequest } from '../../app/merge-requests.ts';
import { type RecordedApp, recordedIn, recordOf, type View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { assertBranch } from '../../git/names.ts';
import { askToLook, HOOKS, hearOf, hookSecret } from '../../handlers/apps/follow.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import { warnSeldom } from '../../rpc/listener.ts';
import type { Vault } from '../../secrets/vault.ts';
import type { Follows } from './follows.ts';
import { type Told, toldBy } from './told.ts';

export interface HooksDeps {
  kv: Pick<Kv, 'get' | 'cas'>;
  vault: Pick<Vault, 'derive'>;
  follows: Pick<Follows, 'get'>;
  view: () => View | undefined;
  logger: Logger;
  signal: AbortSignal;
}

/** Answers a git server. `welcome` is called once it has shown that it knows a secret. */
export type AnswerHook = (request: IncomingMessage, response: ServerResponse, welcome: () => void) => void;

/** Of a body, in bytes. A push of thousands of commits may be longer, and is found by the clock. */
const LONGEST = 1024 * 1024;

/** From one call of a master to the next about the same app, in milliseconds. */
const CALM = 2_000;

/** The same for an app that there is not as for a wrong secret. */
const UNSIGNED = [401, 'The request is not signed with a valid webhook secret.'] as const;

type Answer = readonly [status: number, text: string];

/** What the master of an app was not told yet. */
interface News {
  isPushed: boolean;
  requests: ToldRequest[];
}

const NONE: News = { isPushed: false, requests: [] };

/**
 * Webhooks of GitHub, GitLab, Gitea and Forgejo. What they are good for is that the master of an
 * app asks git at once, and knows which merge requests are open: git says what their branches have.
 * So one that is sent again, or is not true, does no harm.
 */
export function createHooks({ kv, vault, follows, view, logger, signal }: HooksDeps): AnswerHook {
  const warn = warnSeldom(logger);
  /** Stands for the secret of who has none, so that both take as long. */
  const nobodys = randomUUID();
  const secrets = new Map<string, { id: string; secret: string }>();
  /** The apps whose master was called just now, and what there is to tell it since. */
  const called = new Map<string, News>();

  async function secretOf(app: string): Promise<string> {
    const follow = follows.get().get(app);
    const { id } = follow?.webhook ?? {};
    if (id === undefined) return nobodys;
    const known = secrets.get(app);
    if (known?.id === id) return known.secret;
    const secret = (await hookSecret(vault, app, follow, signal)) ?? nobodys;
    secrets.set(app, { id, secret });
    return secret;
  }

  /** However many webhooks there are, Consul hears of them now and then, and once at their end. */
  async function callMaster(app: string, { isPushed, requests }: News): Promise<void> {
    const waiting = called.get(app);
    called.set(app, {
      isPushed: isPushed || waiting?.isPushed === true,
      requests: [...(waiting?.requests ?? []), ...requests],
    });
    if (waiting !== undefined) return;
    try {
      for (let news = called.get(app); news && !signal.aborted; news = called.get(app)) {
        if (!news.isPushed && news.requests.length === 0) break;
        called.set(app, NONE);
        if (news.requests.length > 0) await hearOf(kv, app, news.requests, signal);
        if (news.isPushed) await askToLook(kv, app, signal);
        // It is time itself that is to pass.
        await sleep(CALM, signal);
      }
    } catch (thrown) {
      // The master looks for pushes by the clock too.
      logger.warn({ app }, `Cannot forward a webhook to the app's master: ${asCoveyError(thrown).message}`);
    } finally {
      called.delete(app);
    }
  }

  async function answer(request: IncomingMessage, welcome: () => void): Promise<Answer> {
    if (request.method !== 'POST') return [405, 'Webhooks must use POST.'];
    if (Number(request.headers['content-length'] ?? 0) > LONGEST) return TOO_LONG;
    const shown = signatureIn(request);
    if (shown === undefined) return UNSIGNED;
    const app = appIn(request);
    const body = await bodyOf(request);
    if (body === undefined) return TOO_LONG;
    const secret = await secretOf(app);
    const expected = shown.isToken ? secret : createHmac('sha256', secret).update(body).digest('hex');
    if (!isSecretOf(shown.text, hashOf(expected)) || secret === nobodys) {
      warn('Rejected a webhook', { why: 'the signature is invalid' }, request.socket.remoteAddress);
      return UNSIGNED;
    }
    welcome();
    const told = toldBy(textIn(request, body));
    if (told === undefined) return [200, 'Ignored: the event is not a push or a merge request.'];
    return 'request' in told ? tryOut(app, told) : push(app, told);
  }

  function push(app: string, { branch }: { branch: string }): Answer {
    const apps = siblingsOf(app).filter(({ record }) => record.branch === branch);
    const names = apps.map(({ name }) => name).filter((name) => follows.get().has(name));
    for (const each of names) void callMaster(each, { isPushed: true, requests: [] });
    if (names.length === 0) return [200, `Ignored: no app follows branch ${branch}.`];
    return [202, `${names.join(', ')}: checking branch ${branch} for new commits.`];
  }

  function tryOut(hooked: string, { request, into, isFork }: Extract<Told, { into: string }>): Answer {
    const { branch, isOpen } = request;
    const nothing = (why: string): Answer => [200, `Ignored: ${why}`];
    if (isFork) return nothing('the merge request comes from a fork.');
    try {
      assertBranch(branch);
    } catch (thrown) {
      return nothing(asCoveyError(thrown).message);
    }
    const siblings = siblingsOf(hooked);
    const app = triedFor(siblings, { hooked, into, request });
    if (app === undefined) return nothing('no app has merge request previews enabled.');
    const own = siblings.find(({ record }) => record.branch === branch && !record.trial);
    if (own) return nothing(`${own.name} already runs branch ${branch}.`);
    const known = (called.get(app)?.requests ?? []).reduce<readonly MergeRequest[]>(
      (all, each) => heard(all, each, Date.now()) ?? all,
      follows.get().get(app)?.requests ?? [],
    );
    const next = heard(known, request, Date.now());
    if (next === undefined)
      return nothing(`${app} has reached the limit of ${MOST_TRIALS} merge request previews.`);
    if (next !== known) void callMaster(app, { isPushed: false, requests: [request] });
    return [202, `${app}: ${isOpen ? 'deploying' : 'removing'} the preview of branch ${branch}.`];
  }

  /** The app that knows of it, else the one that it would change, else that of the webhook. */
  function triedFor(
    siblings: readonly RecordedApp[],
    { hooked, into, request: { number, isOpen } }: { hooked: string; into: string; request: ToldRequest },
  ): string | undefined {
    const all = siblings.flatMap(({ name, record }) => {
      const { trials, requests = [] } = follows.get().get(name) ?? {};
      const isKnown = requests.some((each) => each.number === number);
      // What was made before somebody ended that goes with its merge request too.
      const isMeant = !record.trial && (trials !== undefined || (isKnown && !isOpen));
      return isMeant ? [{ name, isKnown, branch: record.branch }] : [];
    });
    const best = all.find(({ isKnown }) => isKnown) ?? all.find(({ branch }) => branch === into);
    return (best ?? all.find(({ name }) => name === hooked) ?? all[0])?.name;
  }

  /** Apps of the same repository and owner, itself too. */
  function siblingsOf(app: string): readonly RecordedApp[] {
    const now = view();
    const own = recordOf(now, app);
    if (now === undefined || own === undefined) return [];
    const repo = normaliseRepo(own.repo_url);
    return recordedIn(now).filter(
      ({ record }) => normaliseRepo(record.repo_url) === repo && (record.owner || '') === (own.owner || ''),
    );
  }

  return (request, response, welcome) => {
    answer(request, welcome)
      .catch((thrown: unknown) => {
        // A stranger does not learn that there is such an app.
        const why = asCoveyError(thrown).message;
        warn('Rejected a webhook', { why }, request.socket.remoteAddress);
        return UNSIGNED;
      })
      .then(([status, text]) => {
        const headers = { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' };
        response.writeHead(status, { ...headers, ...(status === 405 && { allow: 'POST' }) });
        response.end(`${text}\n`);
      });
  };
}

const TOO_LONG = [413, `The webhook body exceeds the limit of ${LONGEST / 1024 ** 2} MiB.`] as const;

/** By which headers each git server shows that it knows the secret. GitLab sends the secret. */
const SIGNATURES = ['x-hub-signature-256', 'x-gitea-signature', 'x-forgejo-signature'];

function signatureIn({ headers }: IncomingMessage): { text: string; isToken: boolean } | undefined {
  const token = headers['x-gitlab-token'];
  if (typeof token === 'string') return { text: token, isToken: true };
  const found = SIGNATURES.map((name) => headers[name]).find((value) => typeof value === 'string');
  return typeof found === 'string' ? { text: found.replace(/^sha256=/, ''), isToken: false } : undefined;
}

function appIn({ url = '' }: IncomingMessage): string {
  const { pathname } = new URL(url, 'http://localhost');
  return decodeURIComponent(pathname.slice(HOOKS.length));
}

/** Undefined: it is too long. What is left of it is read no more than to answer needs. */
async function bodyOf(request: IncomingMessage): Promise<Buffer | undefined> {
  const parts: Buffer[] = [];
  let length = 0;
  // Else the connection would go before the answer.
  for await (const part of request.iterator({ destroyOnReturn: false })) {
    length += part.length;
    if (length > LONGEST) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** GitHub can send the JSON as a field of a form. By curl it is called a form, and is none. */
function textIn({ headers }: IncomingMessage, body: Buffer): string {
  const text = body.toString();
  const isForm = headers['content-type']?.startsWith('application/x-www-form-urlencoded') === true;
  return (isForm && new URLSearchParams(text).get('payload')) || text;
}
