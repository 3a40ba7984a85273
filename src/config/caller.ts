import { stateDir, tlsDir } from './schema.ts';

/** What the command line takes from the environment, with what holds without it. */
export const callerEnvironment = {
  COVEY_CLUSTER: {
    fallback: '',
    meaning:
      'the cluster to use instead of the one set with `covey cluster use`; `--cluster` takes precedence',
  },
  COVEY_PEERS: {
    fallback: '127.0.0.1:7700',
    meaning: 'comma-separated peers as host:port; `--peer` takes precedence',
  },
  COVEY_TLS_DIR: { fallback: tlsDir, meaning: 'the certificate directory; `--tls-dir` takes precedence' },
  COVEY_TOKEN: {
    fallback: '',
    meaning: 'a token to use instead of a certificate; `--cluster`, `--tls-dir` and `--cert` take precedence',
  },
  COVEY_STATE: {
    fallback: stateDir,
    meaning: "the peer's state directory, in which the CLI on a node finds fallback peers",
  },
} as const;

/** What the caller's environment says of whom to ask. */
export interface Caller {
  /** Empty: nothing is said. */
  readonly cluster: string;
  readonly peers: readonly string[];
  readonly tlsDir: string;
  readonly token: string;
  /** The folder in which this node's peer keeps its files; on another machine there is none. */
  readonly stateDir: string;
  /** The folder in which the command keeps what it knows of clusters; empty: it has none. */
  readonly ownDir: string;
}

export function loadCaller(env: Record<string, string | undefined> = process.env): Caller {
  return {
    cluster: env.COVEY_CLUSTER ?? '',
    peers: (env.COVEY_PEERS ?? '').split(/[\s,]+/).filter((peer) => peer !== ''),
    tlsDir: env.COVEY_TLS_DIR ?? '',
    token: env.COVEY_TOKEN ?? '',
    stateDir: env.COVEY_STATE || callerEnvironment.COVEY_STATE.fallback,
    ownDir: env.HOME ? `${env.HOME}/.covey` : '',
  };
}

/** All that the caller's programs get: `ssh` finds its agent there, and what its settings start. */
export function loadWholeEnvironment(
  env: Record<string, string | undefined> = process.env,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}

/** Where the caller of the command line has programs and their plugins, docker's among them. */
export function loadToolEnvironment(
  env: Record<string, string | undefined> = process.env,
): Record<string, string> {
  return Object.fromEntries(
    ['PATH', 'HOME', 'DOCKER_CONFIG'].flatMap((name) => (env[name] ? [[name, env[name]]] : [])),
  );
}

/** Whether the terminal shows plain lines only, as it does where TERM is not set. */
export function isPlainTerminal(env: Record<string, string | undefined> = process.env): boolean {
  return !env.TERM || env.TERM === 'dumb';
}
