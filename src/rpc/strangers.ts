/** What is borne of connections that have shown nothing good yet. */
export interface StrangersPatience {
  /** Milliseconds until such a connection is closed. */
  silence: number;
  /** So many of them at a time: for a further one the oldest goes. */
  strangers: number;
}

export const strangersPatience: StrangersPatience = { silence: 10_000, strangers: 100 };

export interface Strangers<Connection> {
  greet(connection: Connection): void;
  /** He is a stranger no more, or gone. */
  welcome(connection: Connection): void;
}

/** @param cut closes a connection, and is told why */
export function createStrangers<Connection>(
  { silence, strangers: most }: StrangersPatience,
  cut: (connection: Connection, why: string) => void,
): Strangers<Connection> {
  const waiting = new Map<Connection, NodeJS.Timeout>();
  const welcome = (connection: Connection) => {
    clearTimeout(waiting.get(connection));
    waiting.delete(connection);
  };
  const refuse = (connection: Connection, why: string) => {
    welcome(connection);
    cut(connection, why);
  };
  return {
    welcome,
    greet: (connection) => {
      const why = `no valid token received within ${silence / 1000} s`;
      waiting.set(
        connection,
        setTimeout(() => refuse(connection, why), silence),
      );
      const [oldest] = waiting.keys();
      if (waiting.size > most && oldest !== undefined) refuse(oldest, 'too many unauthenticated connections');
    },
  };
}
