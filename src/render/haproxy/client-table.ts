// `show sess` lists a session with the address of its socket, which is not the client's if another node or a
// load balancer has forwarded the connection. A stick table therefore lists the client of each session.
import { formatHaproxySection } from './parts.ts';

export const CLIENT_TABLE = 'open-connections';

/** The first three counters remain available to apps. */
export const STICK_COUNTERS_LINE = 'tune.stick-counters 4';

/** HAProxy keeps an entry for as long as a session tracks it. */
export const clientTableSection = (): string =>
  formatHaproxySection(`backend ${CLIENT_TABLE}`, ['stick-table type string len 64 size 1m expire 1s']);

/** Returns the rules that add the key `ADDRESS/PORT/ID` for a session. */
export const trackClientRules = (stage: 'http-request' | 'tcp-request content'): string[] => [
  `${stage} set-var-fmt(txn.client) %[src]/%[src_port]/%[txn.id32]`,
  `${stage} track-sc3 var(txn.client) table ${CLIENT_TABLE}`,
];
