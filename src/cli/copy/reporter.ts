import { isPlainTerminal } from '../../config/cli-environment.ts';
import { formatSize } from '../../lib/bytes.ts';
import type { TreeItem } from '../../lib/file-copy/entries.ts';
import { countText, print, printJson, sanitizeLine } from '../output.ts';
import { pastableCommand } from '../suggestions.ts';

/** The outcome of a copy, as `--json` prints it. */
export interface CopySummary {
  app: string;
  direction: 'upload' | 'download';
  /** The path of the copied root at the destination. */
  path: string;
  files: number;
  bytes: number;
  replaced: number;
  skipped: number;
  /** For an upload, the replicated volume and its safety snapshot. Otherwise empty. */
  volume: string;
  snapshot: string;
}

/** Shows a copy: progress and warnings on standard error, and results on standard output. */
export interface CopyReporter extends Disposable {
  /** Passes on a tree, and shows how much of it has passed. */
  track(items: AsyncIterable<TreeItem>, totalBytes: number): AsyncGenerator<TreeItem, void>;
  warn(message: string): void;
  snapshot(app: string, name: string): void;
  finish(summary: CopySummary, destination: string): void;
}

const TERMINAL_INTERVAL_MS = 200;
const LOG_INTERVAL_MS = 5_000;
const CLEAR_LINE = '\r\u001b[K';

export function createCopyReporter({ json, quiet }: { json: boolean; quiet: boolean }): CopyReporter {
  const { stderr } = process;
  const isLive = !json && stderr.isTTY && !isPlainTerminal();
  let hasLiveLine = false;

  function clear(): void {
    if (hasLiveLine) stderr.write(CLEAR_LINE);
    hasLiveLine = false;
  }

  function showProgress(bytes: number, totalBytes: number, elapsedMs: number): void {
    const text = copyProgressText(bytes, totalBytes, elapsedMs);
    if (json) printJson({ progress: { bytes, totalBytes } });
    else stderr.write(isLive ? `${CLEAR_LINE}${text}` : `${text}\n`);
    hasLiveLine = isLive;
  }

  return {
    async *track(items, totalBytes) {
      const startedAt = performance.now();
      let bytes = 0;
      const show = () => showProgress(bytes, totalBytes, performance.now() - startedAt);
      const timer = quiet ? undefined : setInterval(show, isLive ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS);
      timer?.unref();
      try {
        for await (const item of items) {
          if (Buffer.isBuffer(item)) bytes += item.length;
          yield item;
        }
        if (hasLiveLine) show();
      } finally {
        clearInterval(timer);
      }
    },
    warn(message) {
      clear();
      if (json) printJson({ warning: message });
      else stderr.write(`warning: ${sanitizeLine(message)}\n`);
    },
    snapshot(app, name) {
      clear();
      const restore = `covey snapshot restore ${app} --snapshot ${name}`;
      if (json) return printJson({ snapshot: name, restore });
      print(`Saved snapshot ${sanitizeLine(name)}. To return the entire volume to that state, run:`);
      print(`  ${pastableCommand(sanitizeLine(restore))}`);
    },
    finish(summary, destination) {
      clear();
      if (json) printJson({ result: summary });
      else print(copySummaryText(summary, destination));
    },
    [Symbol.dispose]: clear,
  };
}

function copyProgressText(bytes: number, totalBytes: number, elapsedMs: number): string {
  const total = Math.max(bytes, totalBytes);
  const percent = total === 0 ? 100 : Math.floor((bytes / total) * 100);
  const rate = Math.round((bytes * 1000) / Math.max(1, elapsedMs));
  return `Copying: ${formatSize(bytes)} of ${formatSize(total)} (${percent}%), ${formatSize(rate)}/s`;
}

function copySummaryText({ files, bytes, replaced, skipped }: CopySummary, destination: string): string {
  return [
    `Copied ${countText(files, 'file')} (${formatSize(bytes)}) to ${sanitizeLine(destination)}.`,
    ...(replaced > 0 ? [`Replaced ${countText(replaced, 'file')}.`] : []),
    ...(skipped > 0 ? [`Skipped ${countText(skipped, 'file')}.`] : []),
  ].join(' ');
}
