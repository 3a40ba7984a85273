import { z } from 'zod';
import { HOUR_MS } from '../../lib/durations.ts';

/** The state of a node's running HAProxy, which the node publishes in Consul. */
export const tlsAnnouncementSchema = z.object({
  /** The fingerprint of the CA of its certificate. Empty if the node does not use TLS. */
  ca: z.string(),
  /** The expiry of that certificate, in Unix milliseconds. */
  expiresAt: z.number(),
  /** The nodes to which it sends only encrypted traffic. */
  encryptsTo: z.array(z.string()),
});

export type TlsAnnouncement = z.infer<typeof tlsAnnouncementSchema>;

export const NO_TLS: TlsAnnouncement = { ca: '', expiresAt: 0, encryptsTo: [] };

/**
 * An expired certificate must not take sites down. Nodes therefore accept unencrypted traffic again
 * shortly before an expiry, and start to send it an hour later.
 */
const EXPIRY_MARGIN_MS = { require: 2 * HOUR_MS, encrypt: HOUR_MS };

/**
 * Returns the nodes to which `node` can encrypt, and whether it may reject unencrypted traffic
 * because all other members encrypt theirs.
 */
export function decideNodeTls(input: {
  node: string;
  own: Pick<TlsAnnouncement, 'ca' | 'expiresAt'>;
  members: readonly string[];
  announcements: ReadonlyMap<string, TlsAnnouncement>;
  now: number;
}): { encryptsTo: string[]; mayRequire: boolean } {
  const { node, own, members, announcements, now } = input;
  const isCompatible = (name: string, marginMs: number) => {
    const { ca, expiresAt } = announcements.get(name) ?? NO_TLS;
    return ca !== '' && ca === own.ca && Math.min(expiresAt, own.expiresAt) - marginMs > now;
  };
  const sendsOnlyTls = (name: string) =>
    isCompatible(name, EXPIRY_MARGIN_MS.require) && announcements.get(name)?.encryptsTo.includes(node);
  return {
    // This includes nodes that are not members, because a booting node discovers them one by one.
    encryptsTo: [...announcements.keys()]
      .filter((name) => name !== node && isCompatible(name, EXPIRY_MARGIN_MS.encrypt))
      .sort(),
    mayRequire: own.ca !== '' && members.every((name) => name === node || sendsOnlyTls(name)),
  };
}
