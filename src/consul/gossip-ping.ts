// Tests the UDP port of a Consul agent. Consul falls back to TCP, and its API does not report that.
import { createCipheriv, randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { join } from 'node:path';
import { z } from 'zod';
import { readIfExists } from '../lib/files.ts';
import { readJson } from '../lib/json.ts';

/** The message type "ping", followed by `{ SeqNo: 1 }` in MessagePack. */
const PING = Buffer.from('\x00\x81\xa5SeqNo\x01', 'latin1');
const ENCRYPTION_VERSION = 1;
const RESEND_INTERVAL_MS = 400;

/** Returns the key with which the local agent encrypts gossip, or undefined if it has none. */
export async function readGossipKey(dataDirectory: string): Promise<Buffer | undefined> {
  const text = await readIfExists(join(dataDirectory, 'serf/local.keyring'));
  const [key] = readJson(text ?? '', z.array(z.string())) ?? [];
  return key === undefined ? undefined : Buffer.from(key, 'base64');
}

function encrypt(message: Buffer, key: Buffer): Buffer {
  const nonce = randomBytes(12);
  const cipher = createCipheriv(`aes-${(key.length * 8) as 128 | 192 | 256}-gcm` as const, key, nonce);
  return Buffer.concat([
    Buffer.of(ENCRYPTION_VERSION),
    nonce,
    cipher.update(message),
    cipher.final(),
    cipher.getAuthTag(),
  ]);
}

/** Returns whether the agent responds to a ping from a new UDP socket in time. */
export function pingConsulAgent(
  { host, port }: { host: string; port: number },
  key: Buffer | undefined,
  timeoutMs: number,
): Promise<boolean> {
  const packet = key ? encrypt(PING, key) : PING;
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = createSocket('udp4');
  socket.on('message', () => resolve(true)).on('error', () => resolve(false));
  const send = () => socket.send(packet, port, host);
  const timers = [setInterval(send, RESEND_INTERVAL_MS), setTimeout(resolve, timeoutMs, false)];
  send();
  return promise.finally(() => {
    for (const timer of timers) clearTimeout(timer);
    socket.close();
  });
}
