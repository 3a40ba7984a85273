/**
 * The value of a node's key under `CORDON_PREFIX`. covey chooses no such node, except that a drain
 * falls back to a `drained` one, so that a script can drain and reboot all nodes in turn.
 */
export type Cordon = 'cordoned' | 'drained';

/** An unknown value is treated as the stricter kind. */
export const parseCordon = (value: string): Cordon => (value === 'drained' ? value : 'cordoned');
