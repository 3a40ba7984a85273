import { CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { SecretKey } from '../../secrets/cipher.ts';
import { assertEncrypted } from '../nodes/certificates.ts';

export interface SecretKeyDeps {
  /** False without TLS: then whoever asks may be anybody, and whoever listens reads along. */
  encrypted: boolean;
  find(fingerprint: string): Promise<SecretKey | undefined>;
  /** Takes it from that node, unless it is here. */
  take(fingerprint: string, from: string, signal: AbortSignal): Promise<void>;
}

/** Gives another node the key of the cluster's secrets, or takes it from there. */
export function secretKey({ encrypted, find, take }: SecretKeyDeps): Handlers['Peer']['SecretKey'] {
  return async ({ fingerprint, from }, { signal }) => {
    assertEncrypted(encrypted);
    if (from !== '') {
      await take(fingerprint, from, signal);
      return {};
    }
    const key = await find(fingerprint);
    if (key) return { key: key.bytes };
    throw new CoveyError(
      'not-found',
      `This node has no encryption key for secrets with the fingerprint ${fingerprint}.`,
    );
  };
}
