import { z } from 'zod';
import { INTERNAL_ROOT_KEY, parseKeyValue } from './keys.ts';

/** The cluster's agreed root CA, to which the internal certificates of all nodes chain. */
const internalRoot = z.object({
  /** SHA-256 of the certificate, in hexadecimal with colons. */
  fingerprint: z.string().regex(/^([0-9A-F]{2}:){31}[0-9A-F]{2}$/),
  /** The certificate in PEM format. It is not secret. */
  certificate: z.string().min(1),
  /** The node that the root came from. */
  node: z.string().min(1),
  /** When it became the cluster's root, in UTC. */
  since: z.string(),
});

export type InternalRoot = z.output<typeof internalRoot>;

/** @throws CoveyError `invalid` */
export function parseInternalRoot(value: string): InternalRoot {
  const hint = `Run \`docker exec covey-consul consul kv delete ${INTERNAL_ROOT_KEY}\` on a node. A node then writes the key again.`;
  return parseKeyValue(INTERNAL_ROOT_KEY, value, internalRoot, hint);
}

export function formatInternalRoot(root: InternalRoot): string {
  return JSON.stringify(root, null, 2);
}
