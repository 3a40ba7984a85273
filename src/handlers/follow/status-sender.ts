import { z } from 'zod';
import { parseRepositoryUrl } from '../../access/repositories.ts';
import { type Follow, GIT_SERVER_TOKEN_SECRET, type OpenStatus } from '../../app/follow.ts';
import { type AppRecord, siteUrls } from '../../app/record.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import { version } from '../../lib/version.ts';
import type { Vault } from '../secrets/index.ts';

/** The state of a commit's deploy, as shown in the git server's web UI. */
export type CommitStatusReport = Pick<OpenStatus, 'commit' | 'ref' | 'state' | 'text' | 'url'>;

/** Why the git server did not accept a status. `isTransient`: a later attempt may succeed. */
export interface CommitStatusFailure {
  message: string;
  isTransient: boolean;
}

/** Returns the app URL that a commit status links to. Prefers HTTPS. */
export function primarySiteUrlOf(record: Pick<AppRecord, 'urls'>): string | undefined {
  const urls = siteUrls(record);
  return urls.find((url) => url.startsWith('https:')) ?? urls[0];
}

/**
 * Sends a commit status to the app's git server, if reporting is enabled. Returns a failure instead
 * of throwing it, and takes at most half a minute.
 * @param target.tokenOf the app whose secret is the server's API token
 */
export type SendCommitStatus = (
  target: { app: string; tokenOf: string; follow: Pick<Follow, 'report'>; record: ReportedRepository },
  report: CommitStatusReport,
  signal: AbortSignal,
) => Promise<CommitStatusFailure | undefined>;

type ReportedRepository = Pick<AppRecord, 'repo_url' | 'branch' | 'settings' | 'owner'>;

/** The timeout is short, because the deploy waits for the request. */
const REQUEST_TIMEOUT_MS = 5_000;

/** GitHub's limit for a description. */
const MAX_DESCRIPTION_CHARS = 140;

/**
 * The delays between attempts for a final status. A pending one is sent only once, because the
 * deploy waits for it.
 */
const RETRY_DELAYS_MS = [500, 2_000];

/** The maximum size of an error response that is read. */
const MAX_RESPONSE_BYTES = 8_192;

/** GitLab responds with 409 while another status of the commit is being written. */
const isTransientStatus = (status: number): boolean => status >= 500 || [408, 409, 429].includes(status);

const errorBodySchema = z.object({ message: z.json().optional(), error: z.string().optional() });

/** Returns the message of an API's JSON error, or an empty string for any other body. */
async function messageOf(response: Response, token: string): Promise<string> {
  let body = Buffer.alloc(0);
  for await (const chunk of response.body ?? []) {
    body = Buffer.concat([body, chunk]);
    if (body.length > MAX_RESPONSE_BYTES) return '';
  }
  const { error = '', message = error } = readJson(body.toString(), errorBodySchema) ?? {};
  const text = typeof message === 'string' ? message : JSON.stringify(message);
  return text.replaceAll(token, '[token]').replaceAll(/\s+/g, ' ').slice(0, 200);
}

export function createCommitStatusSender(deps: {
  vault: Pick<Vault, 'find' | 'open'>;
  logger: Logger;
  retryDelaysMs?: readonly number[];
}): SendCommitStatus {
  const { vault, logger, retryDelaysMs = RETRY_DELAYS_MS } = deps;
  /** The last status sent for each app, because GitLab rejects a repeated state. */
  const lastSent = new Map<string, string>();

  async function tokenOf(app: string, { owner }: ReportedRepository, signal: AbortSignal): Promise<string> {
    const secretId = { app, owner, name: GIT_SERVER_TOKEN_SECRET };
    const stored = await vault.find(secretId, signal);
    const token = stored && (await vault.open(secretId, stored, signal)).toString().trim();
    // The error of fetch for an invalid header would quote the token.
    if (token && /^[\x20-\x7e]+$/.test(token)) return token;
    if (stored !== undefined)
      throw new CoveyError(
        'invalid',
        `The secret ${GIT_SERVER_TOKEN_SECRET} of ${app} is not one line of ASCII text.`,
      );
    throw new CoveyError('not-found', `${app} has no secret ${GIT_SERVER_TOKEN_SECRET}.`);
  }

  async function post(
    api: string,
    { app, tokenOf: tokenApp, record }: Parameters<SendCommitStatus>[0],
    report: CommitStatusReport,
    signal: AbortSignal,
  ): Promise<CommitStatusFailure | undefined> {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
    try {
      const token = await tokenOf(tokenApp, record, deadline);
      const { url, headers, body } = requestFor(api, { app, repo: gitSourceOf(record).repo, token }, report);
      const response = await fetch(url, {
        method: 'POST',
        body: JSON.stringify(body),
        redirect: 'error',
        signal: deadline,
        headers: { ...headers, 'content-type': 'application/json', 'user-agent': `covey/${version}` },
      });
      if (response.ok) {
        await response.body?.cancel();
        return undefined;
      }
      const reason = await messageOf(response, token);
      // GitLab's response if the commit is already pending, as it is after a restart of the peer.
      if (reason.includes('Cannot transition status via :enqueue from :pending')) return undefined;
      return {
        message: `HTTP ${response.status}${reason && `: ${reason}`}`,
        isTransient: isTransientStatus(response.status),
      };
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      return { message, isTransient: code !== 'not-found' && code !== 'invalid' };
    }
  }

  return async (target, report, signal) => {
    const { app, follow } = target;
    const { commit, state } = report;
    const statusKey = `${commit} ${state}`;
    if (follow.report === undefined || lastSent.get(app) === statusKey) return undefined;
    let failure = await post(follow.report, target, report, signal);
    for (const delayMs of state === 'pending' ? [] : retryDelaysMs) {
      if (!failure?.isTransient) break;
      await sleep(delayMs, signal);
      failure = await post(follow.report, target, report, signal);
    }
    if (failure === undefined) lastSent.set(app, statusKey);
    else
      logger.warn(
        { app, commit, state },
        `The git server did not accept a commit status: ${failure.message}`,
      );
    return failure;
  };
}

/** A server under a path prefix has it in its HTTP clone URLs, but not in the API's names. */
function repositoryName(api: string, repo: string): string {
  const { scheme = '', path = '' } = parseRepositoryUrl(repo) ?? {};
  const prefix = /^\/(.+\/)api\/v\d+$/.exec(new URL(api).pathname)?.[1];
  return prefix && scheme.startsWith('http') && path.startsWith(prefix) ? path.slice(prefix.length) : path;
}

/** Builds the API request. GitLab has its own API, while Gitea and Forgejo use GitHub's. */
function requestFor(
  api: string,
  { app, repo, token }: { app: string; repo: string; token: string },
  { commit, ref, state, text, url }: CommitStatusReport,
) {
  const path = repositoryName(api, repo);
  const description =
    text.length <= MAX_DESCRIPTION_CHARS ? text : `${text.slice(0, MAX_DESCRIPTION_CHARS - 1)}…`;
  const name = `covey/${app}`;
  const link = url !== undefined && { target_url: url };
  if (/\/api\/v4$/.test(api)) {
    return {
      url: `${api}/projects/${encodeURIComponent(path)}/statuses/${commit}`,
      headers: { 'private-token': token },
      // Without `ref`, GitLab adds the status to the commit's newest pipeline on any branch.
      body: { state: state === 'failure' ? 'failed' : state, ref, name, description, ...link },
    };
  }
  return {
    url: `${api}/repos/${path}/statuses/${commit}`,
    headers: { authorization: `token ${token}` },
    body: { state: state === 'canceled' ? 'error' : state, context: name, description, ...link },
  };
}
