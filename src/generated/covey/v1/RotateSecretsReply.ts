// Original file: proto/covey/v1/cluster.proto


export interface RotateSecretsReply {
  /**
   * Number of secrets that were re-encrypted.
   */
  'secrets'?: (number);
  /**
   * SHA-256 fingerprint of the new key, in hexadecimal.
   */
  'fingerprint'?: (string);
}

export interface RotateSecretsReply__Output {
  /**
   * Number of secrets that were re-encrypted.
   */
  'secrets': (number);
  /**
   * SHA-256 fingerprint of the new key, in hexadecimal.
   */
  'fingerprint': (string);
}
