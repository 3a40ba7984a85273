import { join } from 'node:path';
import { createLogger } from '../../../src/lib/logger.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import type { Node } from './support.ts';

/**
 * Creates the applier for one of several nodes. Each node stores its last valid sections in its own
 * directory below `state`.
 */
export const nodeApplier = (
  name: string,
  { caddy, haproxy, run }: Pick<Node, 'caddy' | 'haproxy' | 'run'>,
  state: string,
  overrides: Partial<Parameters<typeof createApplier>[0]> = {},
) =>
  createApplier({
    node: name,
    caddy,
    haproxy,
    settings: { internalCa: true },
    diversions: createDiversions(run, IDLE_APP_LIMITS),
    goodParts: createGoodPartsStore(join(state, name), createLogger({ level: 'silent' })),
    ...overrides,
  });
