import type { Http2Session } from 'node:http2';

// A sender transmits at most one HTTP/2 window per round trip. A keepalive ping waits behind that
// data, so a window that is too large for the link makes the connection time out.

const DEFAULT_WINDOW_BYTES = 65_535;

/** A client's window is fixed. It takes 4 s at 0.5 Mbit/s, which delays a ping by as much. */
export const CLIENT_WINDOW_BYTES = 256 * 1024;

/** This allows 80 MB/s at 50 ms. A stream that is not read buffers up to one window. */
const MAX_WINDOW_BYTES = 4 * 1024 * 1024;

const SAMPLE_INTERVAL_MS = 1_000;

/** The time for which the link may be busy with one window. */
const TARGET_QUEUE_MS = 500;

/** A short burst, which only fills buffers, must not open the window completely. */
const MAX_GROWTH_FACTOR = 4;

/** Returns the window for a connection that has received `bytes` in `elapsedMs`. It never shrinks. */
export function nextWindowBytes(window: number, bytes: number, elapsedMs: number): number {
  const target = Math.floor((bytes * TARGET_QUEUE_MS) / elapsedMs);
  return Math.max(window, Math.min(target, window * MAX_GROWTH_FACTOR, MAX_WINDOW_BYTES));
}

/** Enlarges a server's receive window as far as the connection's throughput justifies. */
export function growWindowWithThroughput(session: Http2Session, intervalMs = SAMPLE_INTERVAL_MS): void {
  if (session.destroyed) return;
  let window = DEFAULT_WINDOW_BYTES;
  let last = { bytes: session.socket.bytesRead, at: performance.now() };
  const timer = setInterval(() => {
    if (session.destroyed || session.closed) return clearInterval(timer);
    const sample = { bytes: session.socket.bytesRead, at: performance.now() };
    const next = nextWindowBytes(window, sample.bytes - last.bytes, sample.at - last.at);
    last = sample;
    // Node.js destroys a session with too many unacknowledged settings.
    if (next === window || session.pendingSettingsAck) return;
    window = next;
    session.settings({ initialWindowSize: window });
    session.setLocalWindowSize(window);
  }, intervalMs).unref();
  session.once('close', () => clearInterval(timer));
}
