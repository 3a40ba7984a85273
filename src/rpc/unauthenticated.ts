/** Limits for connections that have not authenticated yet. */
export interface UnauthenticatedLimits {
  /** A connection is closed if it does not authenticate within this time. */
  timeoutMs: number;
  /** If there are more unauthenticated connections than this, the oldest is closed. */
  maxConnections: number;
}

export const UNAUTHENTICATED_LIMITS: UnauthenticatedLimits = { timeoutMs: 10_000, maxConnections: 100 };

export interface UnauthenticatedTracker<Connection> {
  track(connection: Connection): void;
  /** Call this when the connection has authenticated or closed. */
  untrack(connection: Connection): void;
}

/** @param close closes a connection that exceeds a limit, and receives the reason */
export function createUnauthenticatedTracker<Connection>(
  { timeoutMs, maxConnections }: UnauthenticatedLimits,
  close: (connection: Connection, why: string) => void,
): UnauthenticatedTracker<Connection> {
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
    untrack,
    track: (connection) => {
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
