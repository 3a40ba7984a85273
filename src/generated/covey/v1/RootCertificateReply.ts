// Original file: proto/covey/v1/cluster.proto


export interface RootCertificateReply {
  /**
   * The root certificate in PEM format.
   */
  'certificate'?: (string);
  /**
   * SHA-256 fingerprint of the certificate, in hexadecimal with colons.
   */
  'fingerprint'?: (string);
  /**
   * Node from which the root originated.
   */
  'node'?: (string);
  /**
   * Time at which the cluster adopted the root, for example "2026-03-01T10:00:00.000Z".
   */
  'since'?: (string);
}

export interface RootCertificateReply__Output {
  /**
   * The root certificate in PEM format.
   */
  'certificate': (string);
  /**
   * SHA-256 fingerprint of the certificate, in hexadecimal with colons.
   */
  'fingerprint': (string);
  /**
   * Node from which the root originated.
   */
  'node': (string);
  /**
   * Time at which the cluster adopted the root, for example "2026-03-01T10:00:00.000Z".
   */
  'since': (string);
}
