// Runs node/probe-ports.pl on a machine.
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { PassThrough } from 'node:stream';
import { asCoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { SshMachine } from './ssh.ts';

/** A connection is `refused` by a firewall that rejects it, and also if no program listens. */
export type ProbeFailure = 'refused' | 'dropped';

/** Ports are written as `8301/udp`, and endpoints as `10.0.0.1:8301/udp`. */
export interface PortProbe {
  /** The ports on which the probe listens. It skips those that are in use. */
  listens: ReadonlySet<string>;
  /** Returns the endpoints that did not respond. It can be called once. */
  test(endpoints: readonly string[]): Promise<ReadonlyMap<string, ProbeFailure>>;
  /** Releases the ports. Returns the reason if the probe has failed, in which case its results are incomplete. */
  stop(): Promise<string | undefined>;
}

/** Long enough for a VPN to connect on demand. */
const CONNECT_TIMEOUT_MS = 5_000;

/** Starts listeners that respond with `token`. They stop when the CLI exits, at the latest. */
export async function startPortProbe(
  machine: SshMachine,
  { token, ports }: { token: string; ports: readonly string[] },
  signal: AbortSignal,
): Promise<PortProbe> {
  const script = await readFile(new URL('../../../node/probe-ports.pl', import.meta.url), 'utf8');
  const input = new PassThrough();
  const listens = new Set<string>();
  const failures = new Map<string, ProbeFailure>();
  const [ready, done] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const onLine = (line: string) => {
    const [word, value = ''] = line.split(' ');
    if (word === 'listens') listens.add(value);
    if (word === 'refused' || word === 'dropped') failures.set(value, word);
    if (line === 'ready') ready.resolve();
    if (line === 'done') done.resolve();
  };
  const argv = ['env', 'LC_ALL=C', 'perl', '-e', script, token, ...ports];
  const exited = machine.run(argv, { label: 'The port test', signal, input, onLine }).then(
    () => undefined,
    (thrown: unknown) => singleLine(asCoveyError(thrown).message),
  );
  await Promise.race([ready.promise, exited]);
  return {
    listens,
    async test(endpoints) {
      input.write(`${endpoints.join(' ')}\n`);
      await Promise.race([done.promise, exited]);
      return failures;
    },
    stop() {
      input.end();
      return exited;
    },
  };
}

/**
 * Connects from the CLI to a TCP port. With a `token`, the port is `open` only if it sends that token,
 * so that another machine with the same address does not count.
 */
export function probeFromCli(address: string, port: number, token?: string): Promise<'open' | ProbeFailure> {
  const { promise, resolve } = Promise.withResolvers<'open' | ProbeFailure>();
  const socket = connect({ host: address, port, timeout: CONNECT_TIMEOUT_MS });
  if (token === undefined) socket.on('connect', () => resolve('open'));
  socket.on('data', (data) => resolve(`${data}` === token ? 'open' : 'refused'));
  socket.on('end', () => resolve('refused'));
  socket.on('timeout', () => resolve('dropped'));
  socket.on('error', ({ code }: NodeJS.ErrnoException) =>
    resolve(code === 'ECONNREFUSED' || code === 'ECONNRESET' ? 'refused' : 'dropped'),
  );
  return promise.finally(() => socket.destroy());
}
