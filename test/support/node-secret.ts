import type { ProxyNodeSecret } from '../../src/render/haproxy/settings.ts';

/** The HAProxy node secret of a cluster that rejects unauthenticated connections. */
export const NODE_SECRET: ProxyNodeSecret = { secret: '5ec4e7'.repeat(8), isRequired: true };
