import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { assertPeersUseTls } from '../../rpc/tls.ts';
import type { SecretKey } from './vault/cipher.ts';

export interface SecretKeyDeps {
  /** False without TLS, in which case the caller is not authenticated and traffic can be read. */
  encrypted: boolean;
  find(fingerprint: string): Promise<SecretKey | undefined>;
  /** Fetches the key from the node `from`, unless this node already has it. */
  take(fingerprint: string, from: string, signal: AbortSignal): Promise<void>;
}

/**
 * Sends the encryption key for secrets to another node. If the request has `from`, fetches the key
 * from that node instead.
 */
export function secretKeyHandler({ encrypted, find, take }: SecretKeyDeps): RpcHandlers['Peer']['SecretKey'] {
  return async ({ fingerprint, from }, { signal }) => {
    assertPeersUseTls(encrypted);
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
