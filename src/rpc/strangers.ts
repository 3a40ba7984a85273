/** Limits for connections that have not authenticated yet. */
export interface StrangersPatience {
  /** A connection is closed if it does not authenticate within this time. */
  silence: number;
  /** If there are more unauthenticated connections than this, the oldest is closed. */
  strangers: number;
}

export const strangersPatience: StrangersPatience = { silence: 10_000, strangers: 100 };

export interface Strangers<Connection> {
  greet(connection: Connection): void;
  /** Call this when the connection has authenticated or closed. */
  welcome(connection: Connection): void;
}

/** @param close closes a connection that exceeds a limit, and receives the reason */
export function createStrangers<Connection>(
  { silence: timeoutMs, strangers: maxConnections }: StrangersPatience,
  close: (connection: Connection, why: string) => void,
): Strangers<Connection> {
  const timers = new Map<Connection, NodeJS.Timeout>();
  const untrack = (connection: Connection) => {
    clearTimeout(timers.get(connection));
    timers.delete(connection);
  };
  const reject = (connection: Connection, why: string) => {
    untrack(connection);
    close(connection, why);
  };
  return {
    welcome: untrack,
    greet: (connection) => {
      const why = `no valid token received within ${timeoutMs / 1000} s`;
      timers.set(
        connection,
        setTimeout(() => reject(connection, why), timeoutMs),
      );
      const [oldest] = timers.keys();
      if (timers.size > maxConnections && oldest !== undefined)
        reject(oldest, 'too many unauthenticated connections');
    },
  };
}
