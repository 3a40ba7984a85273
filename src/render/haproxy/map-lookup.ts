// The rules with which a frontend looks up a host in the domain map. They store the result in `txn.to`.
import { AWAY_BACKEND_PREFIX } from './domains.ts';

export const stripAwayPrefix = (action: string): string =>
  `${action} set-var(txn.to) var(txn.to),bytes(${AWAY_BACKEND_PREFIX.length}) if { var(txn.to) -m beg ${AWAY_BACKEND_PREFIX} }`;

export const IS_MAPPED = '{ var(txn.to) -m found }';

/**
 * Returns the rules that look up a host's wildcard if the map does not have the host itself.
 * @param host the sample expression of the host, in lower case
 */
export const wildcardLookup = (action: string, host: string, map: string): string[] => [
  `${action} set-var(txn.wildcard) ${host},regsub(^[^.]+,*),map_str(${map}) unless ${IS_MAPPED}`,
  `${action} set-var(txn.to) var(txn.wildcard) if { var(txn.wildcard) -m found }`,
];

/** The sample expression of a request's host, without the final dot of an absolute name. */
export const HTTP_HOST = 'req.hdr(host),host_only,lower,rtrim(.)';
