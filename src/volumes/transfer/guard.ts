/**
 * Keeps a purge and a transfer of the same volume from overlapping. The snapshots that a transfer
 * has listed must still exist when it starts to send or receive.
 */
export interface VolumeGuard {
  /**
   * Runs a transfer. It first asks a running purge of the volume to stop, and waits for that.
   * Transfers may run concurrently.
   */
  transfer<T>(volume: string, work: () => Promise<T>): Promise<T>;
  /**
   * Runs a purge, whose signal aborts when a transfer is waiting. Returns null at once if a
   * transfer or another purge of the volume is running.
   */
  purge<T>(volume: string, work: (giveWay: AbortSignal) => Promise<T>): Promise<T | null>;
}

export function createVolumeGuard(): VolumeGuard {
  const transfers = new Map<string, number>();
  const purges = new Map<string, { giveWay: AbortController; ended: Promise<void> }>();

  return {
    async transfer(volume, work) {
      transfers.set(volume, (transfers.get(volume) ?? 0) + 1);
      try {
        const purge = purges.get(volume);
        purge?.giveWay.abort();
        await purge?.ended;
        return await work();
      } finally {
        const remaining = (transfers.get(volume) ?? 1) - 1;
        if (remaining === 0) transfers.delete(volume);
        else transfers.set(volume, remaining);
      }
    },

    async purge(volume, work) {
      if (transfers.has(volume) || purges.has(volume)) return null;
      const giveWay = new AbortController();
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      purges.set(volume, { giveWay, ended });
      try {
        return await work(giveWay.signal);
      } finally {
        purges.delete(volume);
        resolve();
      }
    },
  };
}
