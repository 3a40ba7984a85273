import { once } from 'node:events';
import { PassThrough, pipeline } from 'node:stream';
import { execa } from 'execa';
import { assertCommandSucceeded, streamSettings } from '../../../lib/command.ts';
import type { TransferLink } from '../../../volumes/transfer/link.ts';

interface ExchangeOptions {
  /** Starts the command only when data arrives, because the other side cannot receive any before. */
  waitsForOther?: boolean;
  signal?: AbortSignal;
}

/**
 * Connects the input and output of one side of rsync to the link, until both sides have succeeded.
 * Errors: those of the link, and `failed` if rsync could not read or write any one file.
 */
export async function exchangeWithRsync(
  link: TransferLink,
  [file, ...args]: readonly [string, ...string[]],
  { waitsForOther = false, signal: outer = link.signal }: ExchangeOptions,
): Promise<void> {
  const input = new PassThrough();
  const received = link.receive('end', input).then(() => void input.end());
  if (waitsForOther) await Promise.race([once(input, 'readable'), received]);
  const stop = new AbortController();
  const signal = AbortSignal.any([link.signal, outer, stop.signal]);
  const child = execa(file, args, {
    ...streamSettings,
    cancelSignal: signal,
    killDescendants: true,
    buffer: { stdout: false, stderr: true },
  });
  pipeline(input, child.stdin, () => undefined); // the exit of rsync reports any error
  async function send(): Promise<void> {
    let bytes = 0;
    const onBytes = (count: number) => {
      bytes += count;
    };
    // Compression waits for a full chunk, which never comes while rsync waits for a response.
    await link.sendAll(child.stdout, onBytes, false);
    assertCommandSucceeded(await child, { file, label: 'rsync', signal });
    link.send({ kind: 'end', bytes });
  }
  try {
    await Promise.all([received, send()]);
  } finally {
    stop.abort();
    await child; // Otherwise it could still write while its directory is being removed.
  }
}
