import type { DrillTarget } from '../../../drill/connections/client.ts';
import { createOneShotClient } from '../../../drill/connections/http1.ts';
import { describeRequestError } from '../../../drill/expected.ts';
import { backgroundEnvironment, runCommand } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pollWithoutTimeout } from '../../../lib/retry.ts';

const RETRY_DELAY_MS = 500;

/** The timeout of one request. It is long because the first request may have to fill a cache. */
const REQUEST_TIMEOUT_MS = 60_000;

export interface ProbedPage {
  status: number;
  /** The HTML title, or '' if the page has none. */
  title: string;
}

/** Requests a page once. Errors: any error of the connection. */
export async function probePage(target: DrillTarget, signal: AbortSignal): Promise<ProbedPage> {
  const withTimeout = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]);
  const { status, body } = await createOneShotClient(target).send(withTimeout);
  return { status, title: parseHtmlTitle(Buffer.from(body).toString()) };
}

/**
 * Requests a page until it responds with a status below 500.
 * @param what names the target in the error message
 * @param timeoutMs the time for all attempts
 * @throws CoveyError `failed` with the last result
 */
export async function waitForPage(
  target: DrillTarget,
  { what, timeoutMs, signal }: { what: string; timeoutMs: number; signal: AbortSignal },
): Promise<ProbedPage> {
  const deadline = AbortSignal.timeout(timeoutMs);
  let last: ProbedPage | string | undefined;
  async function request(): Promise<ProbedPage | undefined> {
    const page = await probePage(target, AbortSignal.any([signal, deadline])).catch(describeRequestError);
    if (typeof page !== 'string' && page.status < 500) return page;
    signal.throwIfAborted();
    // A request that the timeout aborted is less informative than the previous one.
    if (!deadline.aborted || last === undefined) last = page;
    if (deadline.aborted) throw pageError(what, last);
    return undefined;
  }
  return await pollWithoutTimeout(request, RETRY_DELAY_MS, signal);
}

function pageError(what: string, last: ProbedPage | string): CoveyError {
  return typeof last === 'string'
    ? new CoveyError('failed', `${what} does not respond: ${last.replace(/\.$/, '')}.`)
    : new CoveyError('failed', `${what} responded with HTTP ${last.status}.`);
}

/** Formats a page as `200 “Shop”`. */
export const formatProbedPage = ({ status, title }: ProbedPage): string =>
  `${status}${title === '' ? '' : ` “${title}”`}`;

const MAX_TITLE_LENGTH = 80;

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

export function parseHtmlTitle(html: string): string {
  const [, found = ''] = /<title(?:\s[^>]*)?>([^<]*)</i.exec(html) ?? [];
  const text = found.replace(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => ENTITIES[name] ?? '');
  const plain = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  return plain.length > MAX_TITLE_LENGTH ? `${plain.slice(0, MAX_TITLE_LENGTH - 1)}…` : plain;
}

export interface FileTotals {
  files: number;
  bytes: number;
}

/** Counts the regular files below the directories, and their bytes. */
export async function countFiles(directories: readonly string[], signal: AbortSignal): Promise<FileTotals> {
  const totals = { files: 0, bytes: 0 };
  const onLine = (line: string) => {
    totals.files += 1;
    totals.bytes += Number(line);
  };
  const args = [...directories, '-type', 'f', '-printf', '%s\\n'];
  await runCommand('find', args, { env: backgroundEnvironment, signal, timeoutMs: 0, onLine });
  return totals;
}
