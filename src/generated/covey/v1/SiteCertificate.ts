// Original file: proto/covey/v1/peer.proto


/**
 * A certificate as Caddy stores it in `certificates/ISSUER/HOST/`.
 */
export interface SiteCertificate {
  /**
   * Name of the issuer's directory.
   */
  'issuer'?: (string);
  /**
   * Name of the host's directory.
   */
  'host'?: (string);
  /**
   * The certificate chain in PEM format (the `.crt` file).
   */
  'certificate'?: (string);
  /**
   * The private key in PEM format (the `.key` file).
   */
  'key'?: (string);
  /**
   * Caddy's metadata for the certificate (the `.json` file).
   */
  'metadata'?: (string);
}

/**
 * A certificate as Caddy stores it in `certificates/ISSUER/HOST/`.
 */
export interface SiteCertificate__Output {
  /**
   * Name of the issuer's directory.
   */
  'issuer': (string);
  /**
   * Name of the host's directory.
   */
  'host': (string);
  /**
   * The certificate chain in PEM format (the `.crt` file).
   */
  'certificate': (string);
  /**
   * The private key in PEM format (the `.key` file).
   */
  'key': (string);
  /**
   * Caddy's metadata for the certificate (the `.json` file).
   */
  'metadata': (string);
}
