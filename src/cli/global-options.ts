import type { Command } from 'commander';

/** Adds the options that every command accepts. `options.ts` reads their values. */
export function addGlobalOptions(program: Command): Command {
  return program
    .option('--cluster <name>', 'use this cluster from `covey cluster list` (env: COVEY_CLUSTER)')
    .option(
      '--peer <host:port>',
      'connect to this peer; repeat to add fallbacks (env: COVEY_PEERS)',
      (peer: string, earlier: string[] = []) => [...earlier, peer],
    )
    .option(
      '--tls-dir <dir>',
      'read ca.pem and operator.{pem,key} or node.{pem,key} from this directory (env: COVEY_TLS_DIR)',
    )
    .option('--ca <file>', "read the cluster's CA certificate from this file")
    .option('--cert <file>', 'read the client certificate from this file')
    .option('--key <file>', "read the client's private key from this file")
    .option('--insecure', 'connect without TLS')
    .option('--json', 'print JSON; streams have one object per line')
    .option('--verbose', 'show every step and its full output, including build logs');
}
