import { DEFAULT_STATE_DIR, DEFAULT_TLS_DIR } from './default-paths.ts';

/** The CLI's environment variables, with their defaults and descriptions. */
export const cliVariables = {
  COVEY_CLUSTER: {
    fallback: '',
    meaning:
      'the cluster to use instead of the one that `covey cluster use` set; `--cluster` takes precedence',
  },
  COVEY_PEERS: {
    fallback: '127.0.0.1:7700',
    meaning: 'comma-separated peers as host:port; `--peer` takes precedence',
  },
  COVEY_TLS_DIR: {
    fallback: DEFAULT_TLS_DIR,
    meaning: 'the certificate directory; `--tls-dir` takes precedence',
  },
  COVEY_TOKEN: {
    fallback: '',
    meaning: 'a token to use instead of a certificate; `--cluster`, `--tls-dir` and `--cert` take precedence',
  },
  COVEY_STATE: {
    fallback: DEFAULT_STATE_DIR,
    meaning: "the peer's state directory, in which the CLI on a node finds fallback peers",
  },
} as const;

/**
 * The CLI settings that come from the environment. A variable that is not set yields an empty
 * value.
 */
export interface CliEnvironment {
  readonly cluster: string;
  readonly peers: readonly string[];
  readonly tlsDir: string;
  readonly token: string;
  /** The state directory of this node's peer. It does not exist on a machine that is not a node. */
  readonly stateDir: string;
  /** The directory in which the CLI stores its cluster profiles. Empty if `HOME` is not set. */
  readonly configDir: string;
}

export function loadCliEnvironment(env: Record<string, string | undefined> = process.env): CliEnvironment {
  return {
    cluster: env.COVEY_CLUSTER ?? '',
    peers: (env.COVEY_PEERS ?? '').split(/[\s,]+/).filter((peer) => peer !== ''),
    tlsDir: env.COVEY_TLS_DIR ?? '',
    token: env.COVEY_TOKEN ?? '',
    stateDir: env.COVEY_STATE || cliVariables.COVEY_STATE.fallback,
    configDir: env.HOME ? `${env.HOME}/.covey` : '',
  };
}

/**
 * Returns the complete environment, for programs that run on the user's behalf. `ssh` needs it to
 * find its agent and the commands that its configuration starts.
 */
export function loadFullEnvironment(
  env: Record<string, string | undefined> = process.env,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  );
}

/**
 * Returns only the variables that locate the user's programs and their plugins, such as Docker's.
 */
export function loadToolEnvironment(
  env: Record<string, string | undefined> = process.env,
): Record<string, string> {
  return Object.fromEntries(
    ['PATH', 'HOME', 'DOCKER_CONFIG'].flatMap((name) => (env[name] ? [[name, env[name]]] : [])),
  );
}

/** Returns true if the terminal supports only plain lines: `TERM` is `dumb` or not set. */
export function isPlainTerminal(env: Record<string, string | undefined> = process.env): boolean {
  return !env.TERM || env.TERM === 'dumb';
}

/** Returns true in a container of the peer's image, whose files are not the user's. */
export function isInPeerImage(env: Record<string, string | undefined> = process.env): boolean {
  return env.IN_COVEY_IMAGE === '1';
}
