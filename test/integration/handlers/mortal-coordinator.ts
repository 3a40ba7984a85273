import type { Kv } from '../../../src/consul/kv.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/**
 * Simulates a coordinator that dies once, at the fault point `dies`. From then on, it can neither
 * commit nor undo anything.
 */
export function mortalCoordinator(kv: Kv, dies = '') {
  const life = { dies, dead: false };
  const assertAlive = () => {
    // A live coordinator would retry after `unavailable`.
    if (life.dead) throw new CoveyError('failed', 'the coordinator is dead');
  };
  return {
    /** Set `dead` to false to simulate another coordinator that takes over. */
    life,
    assertAlive,
    kv: {
      ...kv,
      transaction: async (ops, signal) => {
        assertAlive();
        return kv.transaction(ops, signal);
      },
    } satisfies Kv,
    reach: async (point: string) => {
      if (point !== life.dies) return;
      life.dies = '';
      life.dead = true;
      throw new CoveyError('failed', 'the coordinator has died');
    },
  };
}
