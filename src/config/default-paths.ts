// The CLI needs these paths too, and starts faster without the schema of the settings.

/** The default certificate directory. */
export const DEFAULT_TLS_DIR = '/etc/covey/tls';

/** The default directory of the peer's state files. */
export const DEFAULT_STATE_DIR = '/var/lib/covey';

/**
 * Returns the path of the node's renewed certificate. It is in the state directory because the peer
 * cannot write to the certificate directory.
 */
export const renewedCertificatePath = (state: string): string => `${state}/tls/node.pem`;
