import type { Target } from '../../drill/connections/asker.ts';
import { newConnections } from '../../drill/connections/http1.ts';
import { whatCame } from '../../drill/expected.ts';
import { run } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';

/** To the next try of what does not answer well yet, in milliseconds. */
const AGAIN = 500;

/** For one answer, in milliseconds: a first page may fill a cache. */
const PATIENCE = 60_000;

export interface Page {
  status: number;
  /** Of the HTML; empty where there is none. */
  title: string;
}

/** One look at a page. Errors: whatever the connection met with. */
export async function lookAtPage(target: Target, signal: AbortSignal): Promise<Page> {
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(PATIENCE)]);
  const { status, body } = await newConnections(target).ask(bounded);
  return { status, title: titleIn(Buffer.from(body).toString()) };
}

/**
 * Asks until the answer is no error of the server's.
 * @param within in milliseconds
 * @throws CoveyError `failed` with what came last
 */
export async function pageOf(
  target: Target,
  { what, within, signal }: { what: string; within: number; signal: AbortSignal },
): Promise<Page> {
  const late = AbortSignal.timeout(within);
  let last: Page | string | undefined;
  for (;;) {
    const page = await lookAtPage(target, AbortSignal.any([signal, late])).catch(whatCame);
    if (typeof page !== 'string' && page.status < 500) return page;
    signal.throwIfAborted();
    // A look that was cut off says less than the one before.
    if (!late.aborted || last === undefined) last = page;
    if (late.aborted) throw silent(what, last);
    await sleepOrThrow(AGAIN, signal);
  }
}

function silent(what: string, last: Page | string): CoveyError {
  const hint =
    'Restore the backup into another volume to inspect its data. See docs/guides/restore-backup.md.';
  return typeof last === 'string'
    ? new CoveyError('failed', `${what} does not respond: ${last.replace(/\.$/, '')}.`, { hint })
    : new CoveyError('failed', `${what} responded with HTTP ${last.status}.`, { hint });
}

/** `200 “Shop”`. */
export const pageText = ({ status, title }: Page): string => `${status}${title === '' ? '' : ` “${title}”`}`;

/** Longest title that is told, in characters. */
const LONGEST = 80;

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', '#39': "'" };

export function titleIn(html: string): string {
  const [, found = ''] = /<title(?:\s[^>]*)?>([^<]*)</i.exec(html) ?? [];
  const text = found.replace(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => ENTITIES[name] ?? '');
  const plain = text.replace(/[\s\p{Cc}]+/gu, ' ').trim();
  return plain.length > LONGEST ? `${plain.slice(0, LONGEST - 1)}…` : plain;
}

export interface Amount {
  files: number;
  bytes: number;
}

/** What lies below a folder: its plain files. */
export async function amountIn(folder: string, signal: AbortSignal): Promise<Amount> {
  const amount = { files: 0, bytes: 0 };
  const onLine = (line: string) => {
    amount.files += 1;
    amount.bytes += Number(line);
  };
  // Of the node's disk and processors the apps have the first right.
  const find = ['find', folder, '-type', 'f', '-printf', '%s\\n'];
  await run('nice', ['-n', '19', ...find], { signal, timeoutMs: 0, onLine });
  return amount;
}
