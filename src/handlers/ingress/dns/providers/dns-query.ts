import { randomInt } from 'node:crypto';
import { connect } from 'node:net';
import dnsPacket, { type DecodedPacket } from 'dns-packet';
import { asCoveyError, CoveyError } from '../../../../lib/errors.ts';
import type { RecordSet, RecordSetId } from './provider.ts';

export interface DnsServerAddress {
  host: string;
  port: number;
}

const QUERY_TIMEOUT_MS = 3_000;
const RCODE_MASK = 0xf;
const [NOERROR, NXDOMAIN] = [0, 3];

/**
 * Queries an authoritative server over TCP. The resolver of Node.js would follow CNAMEs and accept
 * cached responses. Errors: `unavailable`, and `refused` if the server is not authoritative.
 */
export async function queryRecordSet(
  server: DnsServerAddress,
  { name, type }: RecordSetId,
  signal: AbortSignal,
): Promise<RecordSet> {
  const query = dnsPacket.streamEncode({ type: 'query', id: randomInt(65_536), questions: [{ name, type }] });
  const { flags = 0, flag_aa: isAuthoritative, answers = [] } = await exchange(server, query, signal);
  const rcode = flags & RCODE_MASK;
  if (!isAuthoritative || (rcode !== NOERROR && rcode !== NXDOMAIN))
    throw new CoveyError('refused', `The DNS server ${server.host} is not authoritative for ${name}.`, {
      hint: "Use the zone's primary server, and allow queries from all nodes.",
    });
  const records = answers.flatMap((answer) =>
    answer.type === type && answer.name.toLowerCase() === name ? [answer] : [],
  );
  return { name, type, values: records.map(({ data }) => [data].flat().join('')), ttl: records[0]?.ttl ?? 0 };
}

async function exchange(
  { host, port }: DnsServerAddress,
  query: Buffer,
  signal: AbortSignal,
): Promise<DecodedPacket> {
  const timeout = AbortSignal.timeout(QUERY_TIMEOUT_MS);
  let reason = 'it closed the connection';
  try {
    const socket = connect({ host, port, signal: AbortSignal.any([signal, timeout]) });
    socket.write(query);
    let received = Buffer.alloc(0);
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk]);
      if (received.length >= 2 && received.length >= 2 + received.readUInt16BE())
        return dnsPacket.decode(received.subarray(2));
    }
  } catch (thrown) {
    signal.throwIfAborted();
    reason = timeout.aborted
      ? `no response within ${QUERY_TIMEOUT_MS / 1000} s`
      : asCoveyError(thrown).message;
  }
  throw new CoveyError('unavailable', `Cannot query the DNS server ${host} on TCP port ${port}: ${reason}.`);
}
