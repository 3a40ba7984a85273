import type { ErrorReason } from '../src/lib/errors.ts';
import { t } from './i18n.ts';

/** An error returned by the API, or a failure to reach it. */
export class ApiError extends Error {
  readonly code: string;
  readonly hint: string;
  /** The cause, and the names of the objects that it concerns, as in `CoveyError`. */
  readonly reason: ErrorReason | undefined;
  readonly subjects: readonly string[];
  constructor({
    code,
    message,
    hint,
    reason,
    subjects = [],
  }: Pick<ApiError, 'code' | 'message' | 'hint'> & Partial<ApiError>) {
    super(message);
    this.code = code;
    this.hint = hint;
    this.reason = reason;
    this.subjects = subjects;
  }
}

const TOKEN_STORAGE_KEY = 'covey-key';

/**
 * The error code for a lost connection to the server of this page (`covey ui` or a node), as
 * opposed to an error in the cluster.
 */
export const CONNECTION_LOST = 'gone';

/**
 * Moves the key from the URL fragment, where it is passed once, into local storage. All tabs share
 * it, including those opened from a link.
 */
export function storeKeyFromUrl(): void {
  const [, key] = /^#([\w-]{32})$/.exec(location.hash) ?? [];
  if (key === undefined) return;
  localStorage.setItem(TOKEN_STORAGE_KEY, key);
  history.replaceState(null, '', '/#/');
}

/**
 * True if a node serves the web UI, which requires sign-in. False if the user's own `covey ui`
 * serves it.
 */
export const isServedByNode = location.protocol === 'https:';

/** The session storage key for the reason why the user has to sign in again. */
const REASON_STORAGE_KEY = 'covey-why';
export const signOutReason = (): string | null => sessionStorage.getItem(REASON_STORAGE_KEY);

export const isSignedIn = (): boolean => !isServedByNode || localStorage.getItem(TOKEN_STORAGE_KEY) !== null;

/** Stores the token and reloads the page, so that all data is fetched again with it. */
export function signIn(token: string): void {
  sessionStorage.removeItem(REASON_STORAGE_KEY);
  // A header allows only printable ASCII, and a valid token contains nothing else.
  localStorage.setItem(TOKEN_STORAGE_KEY, token.replace(/[^!-~]/g, '?'));
  location.reload();
}

function clearSession(reason?: string): void {
  if (reason !== undefined) sessionStorage.setItem(REASON_STORAGE_KEY, reason);
  localStorage.removeItem(TOKEN_STORAGE_KEY);
  location.reload();
}

const SIGN_OUT_TIMEOUT_MS = 3_000;

/** Signs out. After single sign-on, this also closes the session on the node. */
export async function signOut(): Promise<void> {
  // If the call fails, the session expires later.
  await callApi('sign-out', {}, AbortSignal.timeout(SIGN_OUT_TIMEOUT_MS)).catch(() => undefined);
  clearSession();
}

/** How long the nodes may take to receive a new token, and the interval between two checks. */
const [TOKEN_TIMEOUT_MS, TOKEN_POLL_MS] = [10_000, 200];

/**
 * Resolves once the node that serves this browser accepts a newly created token, or after the
 * timeout.
 */
export async function waitForToken(token: string): Promise<void> {
  const deadline = Date.now() + TOKEN_TIMEOUT_MS;
  for (;;) {
    const { status } = await fetch('/api/WhoAmI', {
      method: 'POST',
      headers: { 'x-covey-key': token },
      body: '{}',
    });
    if (status !== 401 || Date.now() > deadline) return;
    await new Promise((resolve) => setTimeout(resolve, TOKEN_POLL_MS));
  }
}

/**
 * The server sends data more often than this even on an idle stream, so a longer gap means that the
 * connection is lost.
 */
const IDLE_TIMEOUT_MS = 15_000;

/**
 * Yields the replies of a call as they arrive. Leaving the loop cancels the call. Errors:
 * `ApiError`.
 * @param request is sent as JSON, unless it is a `Blob`
 */
export async function* streamApi<Reply>(
  path: string,
  request: object,
  signal?: AbortSignal,
): AsyncGenerator<Reply, void, undefined> {
  const finished = new AbortController();
  const lost = new AbortController();
  const combined = AbortSignal.any([finished.signal, lost.signal, ...(signal ? [signal] : [])]);
  let idleTimer: ReturnType<typeof setTimeout> | undefined;
  const resetIdleTimer = () => {
    clearTimeout(idleTimer);
    idleTimer = setTimeout(() => lost.abort(), IDLE_TIMEOUT_MS);
  };
  // The browser reads no response while it sends a blob, which may take long on a slow link.
  if (!(request instanceof Blob)) resetIdleTimer();
  const key = localStorage.getItem(TOKEN_STORAGE_KEY);
  try {
    const response = await fetch(`/api/${path}`, {
      method: 'POST',
      headers: { 'x-covey-key': key ?? '' },
      body: request instanceof Blob ? request : JSON.stringify(request),
      signal: combined,
    });
    if (response.status === 403) {
      throw new ApiError({
        code: CONNECTION_LOST,
        message: t('This page belongs to a `covey ui` process that has exited.'),
        hint: t('Open the full URL that `covey ui` printed when you last started it.'),
      });
    }
    if (response.status === 401) {
      const { error } = (await response.json()) as { error: ApiError };
      // If several calls are rejected, only the first one stores the reason. Also, another tab may
      // have signed in with a new token, which must not be removed.
      if (key !== null && key === localStorage.getItem(TOKEN_STORAGE_KEY))
        clearSession([error.message, error.hint].join('\n').trim());
      else location.reload();
      await new Promise(() => undefined); // Never resolves, because the page is reloading.
    }
    for await (const line of readLines(response, resetIdleTimer)) {
      const { reply, error } = JSON.parse(line) as { reply?: Reply; error?: ApiError };
      if (error) throw new ApiError(error);
      if (reply) yield reply;
    }
  } catch (thrown) {
    if (thrown instanceof ApiError || (combined.aborted && !lost.signal.aborted)) throw thrown;
    throw new ApiError(
      isServedByNode
        ? {
            code: CONNECTION_LOST,
            message: t('{} is unreachable.', location.hostname),
            hint: t(
              'Check that the node is up, or open the web UI on another node. Apps keep running without the web UI.',
            ),
          }
        : {
            code: CONNECTION_LOST,
            message: t('`covey ui` is no longer running on your machine.'),
            hint: t('Run `covey ui` again. Apps keep running without the web UI.'),
          },
    );
  } finally {
    clearTimeout(idleTimer);
    finished.abort();
  }
}

/** Makes a call and returns its single reply. */
export async function callApi<Reply>(
  path: string,
  request: object = {},
  signal?: AbortSignal,
): Promise<Reply> {
  for await (const reply of streamApi<Reply>(path, request, signal)) return reply;
  throw new ApiError({ code: 'internal', message: t('The {} call returned no response.', path), hint: '' });
}

/** Decodes a base64 field of a reply. */
export function decodeBase64(text: string): Uint8Array<ArrayBuffer> {
  const binary = atob(text);
  // `Uint8Array.from` iterates over the string, which is too slow for large downloads.
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at += 1) bytes[at] = binary.charCodeAt(at);
  return bytes;
}

async function* readLines({ body }: Response, onChunk: () => void): AsyncGenerator<string> {
  // Not every browser supports async iteration over a stream.
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { value, done } = (await reader?.read()) ?? { value: undefined, done: true };
    if (done) return;
    onChunk();
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    yield* lines.filter((line) => line !== '');
  }
}
