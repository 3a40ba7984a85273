import type { HeldRequestLimits } from '../../src/proxy/cutover/asides.ts';

/** For apps that answer at once. */
export const AT_ONCE: HeldRequestLimits = { underWay: async () => 0, hold: 30_000 };
