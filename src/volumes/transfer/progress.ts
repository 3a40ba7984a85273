export interface TransferProgress {
  /** The number of bytes sent so far. */
  bytes: number;
  /** The estimated total in bytes, or null while it is unknown. */
  total: number | null;
  /** The recent rate, in bytes per second. */
  rate: number;
  elapsedMs: number;
}

const REPORT_INTERVAL_MS = 250;
/**
 * The weight of the latest interval in the rate. It smooths the rate, which adapts within a second.
 */
const RATE_WEIGHT = 0.4;

export interface TransferMeter {
  add(bytes: number): void;
  /** Sets the estimated total, in bytes. */
  setTotal(total: number): void;
  hasTotal(): boolean;
  bytes(): number;
  elapsedMs(): number;
  stop(): void;
}

/**
 * Counts bytes and reports the progress several times per second, and once more when it is stopped.
 */
export function createTransferMeter(onProgress: (progress: TransferProgress) => void): TransferMeter {
  const startedAt = performance.now();
  let bytes = 0;
  let total: number | null = null;
  let last = { bytes: 0, at: startedAt };
  let rate: number | undefined;

  function report(): void {
    const now = performance.now();
    const current = ((bytes - last.bytes) * 1000) / Math.max(1, now - last.at);
    rate = rate === undefined ? current : rate + RATE_WEIGHT * (current - rate);
    last = { bytes, at: now };
    onProgress({ bytes, total, rate: Math.round(rate), elapsedMs: Math.round(now - startedAt) });
  }

  const timer = setInterval(report, REPORT_INTERVAL_MS);
  return {
    add: (count) => {
      bytes += count;
    },
    setTotal: (expected) => {
      total = expected;
    },
    hasTotal: () => total !== null,
    bytes: () => bytes,
    elapsedMs: () => Math.round(performance.now() - startedAt),
    stop: () => {
      clearInterval(timer);
      report();
    },
  };
}
