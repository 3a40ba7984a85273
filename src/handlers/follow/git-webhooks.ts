import { createHmac, randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { hashTokenSecret, matchesTokenHash } from '../../access/token.ts';
import { normaliseRepo } from '../../app/identity.ts';
import {
  applyMergeRequestReport,
  MAX_AUTOMATIC_PREVIEWS,
  type MergeRequest,
  type MergeRequestReport,
} from '../../app/merge-requests.ts';
import { appOfWebhookName } from '../../app/rename.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn, recordOf } from '../../cluster/view.ts';
import { assertBranch } from '../../git/names.ts';
import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createThrottledWarn } from '../../rpc/listener.ts';
import type { Vault } from '../secrets/index.ts';
import {
  deriveWebhookSecret,
  recordMergeRequests,
  requestBranchCheck,
  WEBHOOK_PATH_PREFIX,
} from './follow.ts';
import type { FollowWatcher } from './follow-watcher.ts';
import { type GitWebhookEvent, parseGitWebhook } from './webhook-payloads.ts';

export interface GitWebhookDeps extends Pick<ClusterContext, 'logger' | 'kv'> {
  vault: Pick<Vault, 'derive'>;
  follows: Pick<FollowWatcher, 'get'>;
  view: () => ClusterView | undefined;
  signal: AbortSignal;
}

/** Handles a git server's webhook. Calls `onAuthenticated` once the signature is verified. */
export type HandleGitWebhook = (
  request: IncomingMessage,
  response: ServerResponse,
  onAuthenticated: () => void,
) => void;

/** A push of thousands of commits may exceed this. The periodic poll finds it instead. */
const MAX_BODY_BYTES = 1024 * 1024;

/** The minimum time between two notifications of a master about the same app. */
const NOTIFY_INTERVAL_MS = 2_000;

/** An unknown app gets the same response as a wrong secret. */
const UNSIGNED = [401, 'The request is not signed with a valid webhook secret.'] as const;

type HttpReply = readonly [status: number, text: string];

/** The events that have not been forwarded to an app's master yet. */
interface PendingEvents {
  isPushed: boolean;
  requests: MergeRequestReport[];
}

const NO_EVENTS: PendingEvents = { isPushed: false, requests: [] };

/**
 * Handles the webhooks of GitHub, GitLab, Gitea and Forgejo. A webhook only makes the app's master
 * poll git immediately, or reports which merge requests are open. The content of a branch always
 * comes from git, so a replayed or false webhook does no harm.
 */
export function createGitWebhookHandler({
  kv,
  vault,
  follows,
  view,
  logger,
  signal,
}: GitWebhookDeps): HandleGitWebhook {
  const warn = createThrottledWarn(logger);
  /** Used for apps without a secret, so that the response time does not reveal them. */
  const dummySecret = randomUUID();
  const secrets = new Map<string, { id: string; secret: string }>();
  /** The apps whose master was notified recently, with the events that have arrived since. */
  const pending = new Map<string, PendingEvents>();

  async function secretOf(app: string): Promise<string> {
    const follow = follows.get().get(app);
    const { id } = follow?.webhook ?? {};
    if (id === undefined) return dummySecret;
    const cached = secrets.get(app);
    if (cached?.id === id) return cached.secret;
    const secret = (await deriveWebhookSecret(vault, app, follow, signal)) ?? dummySecret;
    secrets.set(app, { id, secret });
    return secret;
  }

  /** Batches the events, so that a burst of webhooks causes only occasional writes to Consul. */
  async function notifyMaster(app: string, { isPushed, requests }: PendingEvents): Promise<void> {
    const waiting = pending.get(app);
    pending.set(app, {
      isPushed: isPushed || waiting?.isPushed === true,
      requests: [...(waiting?.requests ?? []), ...requests],
    });
    if (waiting !== undefined) return;
    try {
      for (let events = pending.get(app); events && !signal.aborted; events = pending.get(app)) {
        if (!events.isPushed && events.requests.length === 0) break;
        pending.set(app, NO_EVENTS);
        if (events.requests.length > 0) await recordMergeRequests(kv, app, events.requests, signal);
        if (events.isPushed) await requestBranchCheck(kv, app, signal);
        // The delay is intended: it limits the rate of writes.
        await sleep(NOTIFY_INTERVAL_MS, signal);
      }
    } catch (thrown) {
      // The master's periodic poll finds pushes anyway.
      logger.warn({ app }, `Cannot forward a webhook to the app's master: ${asCoveyError(thrown).message}`);
    } finally {
      pending.delete(app);
    }
  }

  async function handle(request: IncomingMessage, onAuthenticated: () => void): Promise<HttpReply> {
    if (request.method !== 'POST') return [405, 'Webhooks must use POST.'];
    if (Number(request.headers['content-length'] ?? 0) > MAX_BODY_BYTES) return TOO_LONG;
    const signature = signatureIn(request);
    if (signature === undefined) return UNSIGNED;
    const app = appOfWebhookName(appIn(request), follows.get());
    const body = await readBody(request);
    if (body === undefined) return TOO_LONG;
    const secret = await secretOf(app);
    const expected = signature.isToken ? secret : createHmac('sha256', secret).update(body).digest('hex');
    if (!matchesTokenHash(signature.text, hashTokenSecret(expected)) || secret === dummySecret) {
      warn('Rejected a webhook', { why: 'the signature is invalid' }, request.socket.remoteAddress);
      return UNSIGNED;
    }
    onAuthenticated();
    const event = parseGitWebhook(payloadIn(request, body));
    if (event === undefined) return [200, 'Ignored: the event is not a push or a merge request.'];
    return 'request' in event ? handleMergeRequest(app, event) : handlePush(app, event);
  }

  function handlePush(app: string, { branch }: { branch: string }): HttpReply {
    const apps = siblingsOf(app).filter(({ record }) => gitSourceOf(record).branch === branch);
    const names = apps.map(({ name }) => name).filter((name) => follows.get().has(name));
    for (const each of names) void notifyMaster(each, { isPushed: true, requests: [] });
    if (names.length === 0) return [200, `Ignored: no app follows branch ${branch}.`];
    return [202, `${names.join(', ')}: checking branch ${branch} for new commits.`];
  }

  function handleMergeRequest(
    webhookApp: string,
    { request, into, isFork }: Extract<GitWebhookEvent, { into: string }>,
  ): HttpReply {
    const { branch, isOpen } = request;
    const ignored = (reason: string): HttpReply => [200, `Ignored: ${reason}`];
    if (isFork) return ignored('the merge request comes from a fork.');
    try {
      assertBranch(branch);
    } catch (thrown) {
      return ignored(asCoveyError(thrown).message);
    }
    const siblings = siblingsOf(webhookApp);
    const app = selectPreviewedApp(siblings, { webhookApp, into, request });
    if (app === undefined) return ignored('no app has merge request previews enabled.');
    const own = siblings.find(({ record }) => gitSourceOf(record).branch === branch && !record.trial);
    if (own) return ignored(`${own.name} already runs branch ${branch}.`);
    const tracked = (pending.get(app)?.requests ?? []).reduce<readonly MergeRequest[]>(
      (all, each) => applyMergeRequestReport(all, each, Date.now()) ?? all,
      follows.get().get(app)?.requests ?? [],
    );
    const next = applyMergeRequestReport(tracked, request, Date.now());
    if (next === undefined)
      return ignored(`${app} has reached the limit of ${MAX_AUTOMATIC_PREVIEWS} merge request previews.`);
    if (next !== tracked) void notifyMaster(app, { isPushed: false, requests: [request] });
    return [202, `${app}: ${isOpen ? 'deploying' : 'removing'} the preview of branch ${branch}.`];
  }

  /**
   * Selects the app to preview for the merge request: the app that already tracks it, else the
   * app of its target branch, else the webhook's app, else any app with previews enabled.
   */
  function selectPreviewedApp(
    siblings: readonly RecordedApp[],
    {
      webhookApp,
      into,
      request: { number, isOpen },
    }: { webhookApp: string; into: string; request: MergeRequestReport },
  ): string | undefined {
    const all = siblings.flatMap(({ name, record }) => {
      const { trials, requests = [] } = follows.get().get(name) ?? {};
      const isTracked = requests.some((each) => each.number === number);
      // A preview that was created before previews were disabled is also removed on close.
      const isCandidate = !record.trial && (trials !== undefined || (isTracked && !isOpen));
      return isCandidate ? [{ name, isTracked, branch: gitSourceOf(record).branch }] : [];
    });
    const best = all.find(({ isTracked }) => isTracked) ?? all.find(({ branch }) => branch === into);
    return (best ?? all.find(({ name }) => name === webhookApp) ?? all[0])?.name;
  }

  /** Returns the apps with the same repository and owner, including the app itself. */
  function siblingsOf(app: string): readonly RecordedApp[] {
    const now = view();
    const own = recordOf(now, app);
    if (now === undefined || own === undefined) return [];
    const repo = normaliseRepo(gitSourceOf(own).repo);
    return recordedAppsIn(now).filter(
      ({ record }) =>
        normaliseRepo(gitSourceOf(record).repo) === repo && (record.owner || '') === (own.owner || ''),
    );
  }

  return (request, response, onAuthenticated) => {
    handle(request, onAuthenticated)
      .catch((thrown: unknown) => {
        // An unauthenticated client must not learn that the app exists.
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

const TOO_LONG = [413, `The webhook body exceeds the limit of ${formatSize(MAX_BODY_BYTES)}.`] as const;

/** The headers in which git servers send a signature. GitLab sends the secret itself instead. */
const SIGNATURE_HEADERS = ['x-hub-signature-256', 'x-gitea-signature', 'x-forgejo-signature'];

function signatureIn({ headers }: IncomingMessage): { text: string; isToken: boolean } | undefined {
  const token = headers['x-gitlab-token'];
  if (typeof token === 'string') return { text: token, isToken: true };
  const found = SIGNATURE_HEADERS.map((name) => headers[name]).find((value) => typeof value === 'string');
  return typeof found === 'string' ? { text: found.replace(/^sha256=/, ''), isToken: false } : undefined;
}

function appIn({ url = '' }: IncomingMessage): string {
  const { pathname } = new URL(url, 'http://localhost');
  return decodeURIComponent(pathname.slice(WEBHOOK_PATH_PREFIX.length));
}

/** Returns undefined as soon as the body exceeds the limit, without reading the rest. */
async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const parts: Buffer[] = [];
  let length = 0;
  // By default, leaving the loop would close the connection before the response is sent.
  for await (const part of request.iterator({ destroyOnReturn: false })) {
    length += part.length;
    if (length > MAX_BODY_BYTES) return undefined;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** GitHub can send the JSON as a form field. curl labels plain JSON as a form by default. */
function payloadIn({ headers }: IncomingMessage, body: Buffer): string {
  const text = body.toString();
  const isForm = headers['content-type']?.startsWith('application/x-www-form-urlencoded') === true;
  return (isForm && new URLSearchParams(text).get('payload')) || text;
}
