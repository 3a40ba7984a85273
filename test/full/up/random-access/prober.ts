// Runs in a client's network namespace. Each input line is a batch of requests, and gets one line of replies.
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { connect as connectTls } from 'node:tls';

export interface ProbeRequest {
  address: string;
  port: number;
  host: string;
  path: string;
  /** The time to wait for the connection, which a firewall may drop without a response. */
  connectTimeoutMs: number;
}

const RESPONSE_TIMEOUT_MS = 15_000;

/** Returns the response, or an empty string if the connection is rejected. */
function send({ address, port, host, path, connectTimeoutMs }: ProbeRequest): Promise<string> {
  const target = { host: address, port, timeout: connectTimeoutMs };
  // The sites have certificates of the lab's own CA, and the test is about who gets a response.
  const socket =
    port === 443 ? connectTls({ ...target, servername: host, rejectUnauthorized: false }) : connect(target);
  let response = '';
  socket.on('connect', () => socket.setTimeout(RESPONSE_TIMEOUT_MS));
  socket.on('timeout', () => socket.destroy());
  socket.on('error', () => socket.destroy());
  socket.on('data', (chunk) => {
    response += chunk;
  });
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  return new Promise((resolve) => socket.on('close', () => resolve(response)));
}

createInterface({ input: process.stdin }).on('line', async (line) => {
  const { id, requests } = JSON.parse(line) as { id: number; requests: ProbeRequest[] };
  process.stdout.write(`${JSON.stringify({ id, responses: await Promise.all(requests.map(send)) })}\n`);
});
