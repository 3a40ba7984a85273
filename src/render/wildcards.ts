/** Whether a host has the form `*.example.com`, which stands for exactly one more label. */
export const isWildcardHost = (host: string): boolean => host.startsWith('*.');

/** Returns the only wildcard that can cover a host: `*.example.com` for `a.example.com`. */
export const wildcardFor = (host: string): string => host.replace(/^[^.]*/, '*');

/** Whether `wildcard` is a wildcard and `host` is an exact host that it covers. */
export const isUnderWildcard = (host: string, wildcard: string): boolean =>
  isWildcardHost(wildcard) && !isWildcardHost(host) && wildcardFor(host) === wildcard;

/** The label that replaces `*` in a probe. No certificate is ordered for it. */
export const PROBE_LABEL = 'covey-probe';

/** Returns a name that a TLS handshake can use to test the certificate of a host or a wildcard. */
export const probeHostOf = (host: string): string => host.replace(/^\*/, PROBE_LABEL);
