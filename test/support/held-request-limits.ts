import type { HeldRequestLimits } from '../../src/proxy/cutover/diversions.ts';

/** Limits on held requests for apps that respond immediately, so no request is ever in flight. */
export const IDLE_APP_LIMITS: HeldRequestLimits = { inFlight: async () => 0, holdMs: 30_000 };
