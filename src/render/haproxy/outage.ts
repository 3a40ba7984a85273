/** The response body if the maintenance page is not available. */
export const MAINTENANCE_TEXT = 'This site is under maintenance.';

/** Returns the socket on which the peer serves the maintenance page for an unreachable node. */
export const outagePageSocket = (run: string, scheme: 'http' | 'https'): string =>
  `${run}/outage-${scheme}.sock`;

/** Marks a 502 that HAProxy generated, as opposed to one from the app. */
const OWN_ERROR_HEADER = 'covey-proxy-error';

const REPLY = `content-type text/plain string "${MAINTENANCE_TEXT}" hdr retry-after 60 hdr cache-control no-store`;

/**
 * The lines of an HTTP backend that replace HAProxy's own 502 and 503, for example if the next proxy
 * stops during a request. Such a request cannot be sent to another server.
 */
export const OUTAGE_ERROR_LINES: readonly string[] = [
  `http-error status 503 ${REPLY}`,
  `http-error status 502 ${REPLY} hdr ${OWN_ERROR_HEADER} 1`,
  `http-after-response set-status 503 if { status 502 } { res.hdr(${OWN_ERROR_HEADER}) -m found }`,
  `http-after-response del-header ${OWN_ERROR_HEADER} if { status 503 }`,
];
