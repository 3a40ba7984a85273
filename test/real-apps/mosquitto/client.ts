import { type AppClient, notesIn, PASSWORD } from '../client.ts';
import { ConnectionLost, connectMqtt, type MqttConnection } from './mqtt.ts';

/** The user in the project's `pwfile`. */
const LOGIN = { user: 'operator', password: PASSWORD };

/**
 * Returns a client that stores notes as retained messages, over two lasting connections.
 *
 * A connection closes with the broker's container. As MQTT specifies, the client then reconnects and
 * repeats its unacknowledged request. It does so at once and only once, so the request fails unless
 * covey holds the new connection until a broker accepts it.
 */
export function mosquittoClient(address: string): AppClient & { reconnects(): number } {
  const connections = new Map<'writer' | 'reader', MqttConnection>();
  let reconnects = 0;

  async function request<T>(
    role: 'writer' | 'reader',
    signal: AbortSignal,
    send: (connection: MqttConnection) => Promise<T>,
  ): Promise<T> {
    const open = connections.get(role);
    try {
      if (open) return await send(open);
    } catch (thrown) {
      connections.delete(role);
      if (!(thrown instanceof ConnectionLost)) throw thrown;
      reconnects++;
    }
    const connection = await connectMqtt(address, LOGIN, signal);
    connections.set(role, connection);
    return send(connection);
  }

  return {
    write: (note, signal) =>
      request('writer', signal, (each) => each.publishRetained(`notes/${note}`, signal)),
    read: async (signal) =>
      notesIn((await request('reader', signal, (each) => each.retainedTopics('notes', signal))).join()),
    reconnects: () => reconnects,
    close() {
      for (const connection of connections.values()) connection.close();
    },
  };
}
