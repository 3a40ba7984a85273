// A minimal client for MQTT 3.1.1. Mosquitto's own clients reconnect without reporting it, and the
// tests have to see each closed connection.
import { addAbortListener, on } from 'node:events';
import { connect } from 'node:net';

const PACKET = { connect: 1, connack: 2, publish: 3, puback: 4, subscribe: 8 };
/** Requests do not overlap, so one packet identifier is enough. */
const PACKET_ID = Buffer.from([0, 1]);
const QOS_1 = 0b0010;
const RETAIN = 0b0001;

/** The connection was closed or reset. */
export class ConnectionLost extends Error {}

/** A connection that accepts one request at a time. */
export interface MqttConnection {
  /** Publishes a retained message, and resolves when the broker has acknowledged it. */
  publishRetained(topic: string, signal: AbortSignal): Promise<void>;
  /** Returns the topics below `prefix` that have a retained message. */
  retainedTopics(prefix: string, signal: AbortSignal): Promise<string[]>;
  close(): void;
}

interface Packet {
  type: number;
  flags: number;
  body: Buffer;
}

function encodeText(text: string): Buffer {
  const bytes = Buffer.from(text);
  return Buffer.concat([Buffer.from([bytes.length >> 8, bytes.length & 0xff]), bytes]);
}

/** Returns the first packet in `bytes` and the bytes after it, or undefined if it is incomplete. */
function decodePacket(bytes: Buffer): [Packet, Buffer] | undefined {
  const [header = 0, length] = bytes;
  if (length === undefined) return undefined;
  if (length > 127) throw new Error('MQTT packets of more than 127 bytes are not supported.');
  if (bytes.length < 2 + length) return undefined;
  const packet = { type: header >> 4, flags: header & 0xf, body: bytes.subarray(2, 2 + length) };
  return [packet, bytes.subarray(2 + length)];
}

/** Connects with a clean session. Throws if the broker rejects the client. */
export async function connectMqtt(
  host: string,
  login: { user: string; password: string } | undefined,
  signal: AbortSignal,
): Promise<MqttConnection> {
  const socket = connect({ host, port: 1883, noDelay: true });
  let closeReason = 'closed by the server';
  socket.on('error', ({ message }) => {
    closeReason = message;
  });
  const chunks = on(socket, 'data', { close: ['close'] });
  let received: Buffer = Buffer.alloc(0);

  function send(type: number, flags: number, ...parts: Buffer[]): void {
    const body = Buffer.concat(parts);
    socket.write(Buffer.concat([Buffer.from([(type << 4) | flags, body.length]), body]));
  }

  /** Returns the next packet of a type. An abort closes the connection. */
  async function receive(type: number, signal: AbortSignal): Promise<Packet> {
    using _ = addAbortListener(signal, () => socket.destroy());
    for (;;) {
      const decoded = decodePacket(received);
      if (decoded) {
        received = decoded[1];
        if (decoded[0].type === type) return decoded[0];
        continue;
      }
      // The listener above has stored the error.
      const { done, value } = await chunks.next().catch(() => ({ done: true, value: [] }));
      signal.throwIfAborted();
      if (done) throw new ConnectionLost(`The MQTT connection to ${host} was lost: ${closeReason}.`);
      received = Buffer.concat([received, ...value]);
    }
  }

  // Protocol level 4, a clean session with or without a login, no keep-alive, and no client ID.
  const options = Buffer.from([4, login ? 0b1100_0010 : 0b10, 0, 0]);
  const texts = login ? ['', login.user, login.password] : [''];
  send(PACKET.connect, 0, encodeText('MQTT'), options, ...texts.map(encodeText));
  const [, returnCode] = (await receive(PACKET.connack, signal)).body;
  if (returnCode !== 0) {
    socket.destroy();
    throw new Error(`The broker rejected the client with return code ${returnCode}.`);
  }

  return {
    async publishRetained(topic, signal) {
      send(PACKET.publish, QOS_1 | RETAIN, encodeText(topic), PACKET_ID, Buffer.from('stored'));
      await receive(PACKET.puback, signal);
    },
    async retainedTopics(prefix, signal) {
      // Each subscription delivers the retained messages again. The client's own message follows them.
      const endTopic = `${prefix}/end-${crypto.randomUUID()}`;
      send(PACKET.subscribe, QOS_1, PACKET_ID, encodeText(`${prefix}/#`), Buffer.from([0]));
      send(PACKET.publish, 0, encodeText(endTopic));
      const topics: string[] = [];
      for (;;) {
        const { flags, body } = await receive(PACKET.publish, signal);
        const topic = body.toString('utf8', 2, 2 + body.readUInt16BE());
        if (topic === endTopic) return topics;
        if (flags & RETAIN) topics.push(topic);
      }
    },
    close: () => socket.destroy(),
  };
}
