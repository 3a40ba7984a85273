// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A site certificate that Caddy has obtained and renews.
 */
export interface HeldCertificate {
  /**
   * Host name in the certificate, for example `*.example.com`.
   */
  'host'?: (string);
  /**
   * Name of the issuer, for display.
   */
  'issuer'?: (string);
  /**
   * Expiry time in Unix milliseconds.
   */
  'until'?: (number | string | Long);
}

/**
 * A site certificate that Caddy has obtained and renews.
 */
export interface HeldCertificate__Output {
  /**
   * Host name in the certificate, for example `*.example.com`.
   */
  'host': (string);
  /**
   * Name of the issuer, for display.
   */
  'issuer': (string);
  /**
   * Expiry time in Unix milliseconds.
   */
  'until': (number);
}
