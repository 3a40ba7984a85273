import type { Kv } from '../../src/consul/kv.ts';
import type { SetDnsRequest__Output as SetDnsRequest } from '../../src/generated/covey/v1/SetDnsRequest.ts';
import type { IngressNode } from '../../src/handlers/ingress/serving-nodes.ts';
import { CoveyError } from '../../src/lib/errors.ts';

/** Returns the serving node `nNUMBER` with the address `127.0.0.NUMBER`. */
export const ingressNode = (number: number, changes: Partial<IngressNode> = {}): IngressNode => ({
  name: `n${number}`,
  addresses: [`127.0.0.${number}`],
  health: 'serving',
  reason: '',
  isWithdrawn: false,
  ...changes,
});

export const setDnsRequest = (changes: Partial<SetDnsRequest>): SetDnsRequest => ({
  zone: 'covey.test',
  provider: '',
  server: '',
  hook: '',
  credentials: {},
  addNames: [],
  removeNames: [],
  ttl: 0,
  adopt: false,
  remove: false,
  ...changes,
});

/** Wraps a store so that its calls fail while `isPartitioned` is set. `rejected` lists their names. */
export function partitionableKv(kv: Kv): { kv: Kv; isPartitioned: boolean; rejected: string[] } {
  const link = { kv: { ...kv }, isPartitioned: false, rejected: [] as string[] };
  for (const method of ['get', 'list', 'cas', 'put', 'remove', 'transaction'] as const)
    link.kv[method] = async (...args: unknown[]) => {
      if (!link.isPartitioned) return Reflect.apply(kv[method], kv, args);
      link.rejected.push(method);
      throw new CoveyError('unavailable', 'Consul has no leader.');
    };
  return link;
}
