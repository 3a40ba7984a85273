import { formatSize } from '../../../lib/bytes.ts';
import type { CliSession } from '../../session.ts';

const REDRAW_MS = 200;

export const secondsText = (milliseconds: number): string => `${(milliseconds / 1_000).toFixed(1)} s`;

/** Runs a transfer. On a terminal, one line shows the bytes so far until the transfer ends. */
export async function withByteProgress<T>(
  { json }: Pick<CliSession, 'json'>,
  title: string,
  transfer: (onBytes: (bytes: number) => void) => Promise<T>,
): Promise<T> {
  if (json || !process.stderr.isTTY) return await transfer(() => undefined);
  const draw = (text: string) => process.stderr.write(`\r\u001b[K${text}`);
  let drawnAt = 0;
  try {
    return await transfer((bytes) => {
      if (performance.now() - drawnAt < REDRAW_MS) return;
      drawnAt = performance.now();
      draw(`${title}: ${formatSize(bytes)}`);
    });
  } finally {
    draw('');
  }
}
