import { t } from './say.ts';

/** What covey says when it can't do something. */
export class Refusal extends Error {
  readonly code: string;
  readonly hint: string;
  constructor({ code, message, hint }: { code: string; message: string; hint: string }) {
    super(message);
    this.code = code;
    this.hint = hint;
  }
}

const KEPT = 'covey-key';

/** The code where not the cluster lacks something, but this page its `covey ui`. */
export const GONE = 'gone';

/** The key comes behind the # of the address, once. It is for each tab, also one opened by a link. */
export function takeKey(): void {
  const [, key] = /^#([\w-]{32})$/.exec(location.hash) ?? [];
  if (key === undefined) return;
  localStorage.setItem(KEPT, key);
  history.replaceState(null, '', '/#/');
}

/** Whether a node has these pages, for who signs in; else they are of his own `covey ui`. */
export const isOfNode = location.protocol === 'https:';

/** Why somebody has to sign in again. */
const WHY = 'covey-why';
export const whyOut = (): string | null => sessionStorage.getItem(WHY);

export const isSignedIn = (): boolean => !isOfNode || localStorage.getItem(KEPT) !== null;

/** All that the page has asked for is asked for anew. */
export function signIn(token: string): void {
  sessionStorage.removeItem(WHY);
  // A header can't hold more, and no token has it.
  localStorage.setItem(KEPT, token.replace(/[^!-~]/g, '?'));
  location.reload();
}

function leave(why?: string): void {
  if (why !== undefined) sessionStorage.setItem(WHY, why);
  localStorage.removeItem(KEPT);
  location.reload();
}

/** Longest wait for a node when somebody signs out, in milliseconds. */
const PATIENCE = 3_000;

/** Also ends the session of who has signed in by a provider. */
export async function signOut(): Promise<void> {
  await ask('sign-out', {}, AbortSignal.timeout(PATIENCE)).catch(() => undefined); // it ends by itself later
  leave();
}

/** In milliseconds: how long nodes may take to hear of a new token, and between two looks. */
const [HEARD, LOOK] = [10_000, 200];

/** Resolves once the node that answers this browser knows a token that was just made. */
export async function untilKnown(token: string): Promise<void> {
  const until = Date.now() + HEARD;
  for (;;) {
    const { status } = await fetch('/api/WhoAmI', {
      method: 'POST',
      headers: { 'x-covey-key': token },
      body: '{}',
    });
    if (status !== 401 || Date.now() > until) return;
    await new Promise((resolve) => setTimeout(resolve, LOOK));
  }
}

/** Who answers is heard of more often than this, in milliseconds, also where he has nothing to say. */
const SILENCE = 15_000;

/** The answers of a call, as they come. Leaving the loop ends it. Errors: `Refusal`. */
export async function* stream<Reply>(
  path: string,
  request: object,
  signal?: AbortSignal,
): AsyncGenerator<Reply, void, undefined> {
  const ended = new AbortController();
  const lost = new AbortController();
  const bounded = AbortSignal.any([ended.signal, lost.signal, ...(signal ? [signal] : [])]);
  let silence: ReturnType<typeof setTimeout> | undefined;
  const isHeard = () => {
    clearTimeout(silence);
    silence = setTimeout(() => lost.abort(), SILENCE);
  };
  isHeard();
  const key = localStorage.getItem(KEPT);
  try {
    const response = await fetch(`/api/${path}`, {
      method: 'POST',
      headers: { 'x-covey-key': key ?? '' },
      body: JSON.stringify(request),
      signal: bounded,
    });
    if (response.status === 403) {
      throw new Refusal({
        code: GONE,
        message: t('This page belongs to a `covey ui` process that has exited.'),
        hint: t('Open the full URL that `covey ui` printed when you last started it.'),
      });
    }
    if (response.status === 401) {
      const { error } = (await response.json()) as { error: Refusal };
      // Of several that are refused the first says why; and another tab may have signed in anew.
      if (key !== null && key === localStorage.getItem(KEPT))
        leave([error.message, error.hint].join('\n').trim());
      else location.reload();
      await new Promise(() => undefined); // the page goes
    }
    for await (const line of linesOf(response, isHeard)) {
      const { reply, error } = JSON.parse(line) as { reply?: Reply; error?: Refusal };
      if (error) throw new Refusal(error);
      if (reply) yield reply;
    }
  } catch (thrown) {
    if (thrown instanceof Refusal || (bounded.aborted && !lost.signal.aborted)) throw thrown;
    throw new Refusal(
      isOfNode
        ? {
            code: GONE,
            message: t('{} is unreachable.', location.hostname),
            hint: t(
              'Check that the node is up, or open the web UI on another node. Apps keep running without the web UI.',
            ),
          }
        : {
            code: GONE,
            message: t('`covey ui` is no longer running on your machine.'),
            hint: t('Run `covey ui` again. Apps keep running without the web UI.'),
          },
    );
  } finally {
    clearTimeout(silence);
    ended.abort();
  }
}

/** The one answer of a call. */
export async function ask<Reply>(path: string, request: object = {}, signal?: AbortSignal): Promise<Reply> {
  for await (const reply of stream<Reply>(path, request, signal)) return reply;
  throw new Refusal({ code: 'internal', message: t('The {} call returned no response.', path), hint: '' });
}

/** What an answer has in base64. */
export const bytesOf = (text: string): Uint8Array<ArrayBuffer> =>
  Uint8Array.from(atob(text), (each) => each.charCodeAt(0));

async function* linesOf({ body }: Response, onPart: () => void): AsyncGenerator<string> {
  // Not every browser lets one loop over a stream.
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { value, done } = (await reader?.read()) ?? { value: undefined, done: true };
    if (done) return;
    onPart();
    const lines = (rest + value).split('\n');
    rest = lines.pop() ?? '';
    yield* lines.filter((line) => line !== '');
  }
}
