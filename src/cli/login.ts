import { text } from 'node:stream/consumers';
import { Command } from 'commander';
import { loadCliEnvironment } from '../config/cli-environment.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { formatPeerTarget, parsePeerTarget } from '../rpc/dial.ts';
import { clusterMethods } from '../rpc/proto.ts';
import { assertCanSaveToken, forgetCluster, saveCluster, selectedClusterName } from './clusters.ts';
import { readHiddenInput } from './hidden-input.ts';
import { isJson } from './options.ts';
import { print, printJson, sanitizeLine } from './output.ts';
import { connectToServingPeer, interruptible } from './session.ts';
import { loadKeysForToken } from './token-keys.ts';

const help = `
Reads the token from \`COVEY_TOKEN\`, from standard input or from a prompt. The
token is stored in \`~/.covey/clusters\`, readable only by you.

Examples:
  covey login node1.example.com
  covey login 10.0.0.1,10.0.0.2:7700 --name office < token`;

export function loginCommand(): Command {
  return new Command('login')
    .description('log in to a cluster with a token')
    .argument('<nodes>', 'comma-separated nodes as HOST or HOST:PORT, tried in order')
    .option('--name <name>', 'save the cluster under this name (default: the first host)')
    .addHelpText('after', help)
    .action(async (nodes: string, { name }: { name?: string }, command: Command) => {
      const peers = nodes.split(',').map(parsePeerTarget);
      const cluster = name ?? clusterNameOf(peers[0]?.host ?? '');
      await assertCanSaveToken(cluster);
      const { name: user, role } = await interruptible(async (signal) => {
        const token =
          loadCliEnvironment().token ||
          (await (process.stdin.isTTY ? readHiddenInput('Token: ', signal) : text(process.stdin)));
        if (token.trim() === '') {
          throw new CoveyError('invalid', 'No token was provided.', {
            hint: 'Paste it at the prompt, write it to standard input, or set `COVEY_TOKEN`.',
          });
        }
        const keys = await loadKeysForToken(token, { ca: undefined, peers: async () => peers });
        const access = { peers, others: async () => [], tls: keys, prefer: async () => undefined };
        const connection = await connectToServingPeer(access, true, signal).catch((thrown: unknown) => {
          if (asCoveyError(thrown).code !== 'denied') throw thrown;
          throw new CoveyError('denied', `The cluster at ${nodes} rejected the token.`, {
            cause: thrown,
            hint: 'Request a new token from the person who issued this one. It may have expired or been revoked.',
          });
        });
        try {
          const identity = await connection.call(clusterMethods.WhoAmI, {}, { signal });
          await saveCluster({ name: cluster, peers: peers.map(formatPeerTarget), keys });
          return identity;
        } finally {
          connection.close();
        }
      });
      const isDefault = (await selectedClusterName()) === cluster;
      if (isJson(command)) return printJson({ cluster, current: isDefault, user, role });
      const next = isDefault
        ? 'It is now the default cluster.'
        : `Run \`covey cluster use ${cluster}\` to make it the default cluster.`;
      print(`Logged in to the cluster ${cluster} as ${sanitizeLine(`${user} (${role})`)}. ${next}`);
    });
}

export function logoutCommand(): Command {
  return new Command('logout')
    .description('log out of a cluster and delete the stored token')
    .argument(
      '[name]',
      'name of the cluster, as listed by `covey cluster list` (default: the current cluster)',
    )
    .addHelpText(
      'after',
      '\nThe token stays valid. To revoke it, run `covey user token remove`.\n\nExample:\n  covey logout office',
    )
    .action(async (explicitName: string | undefined, _: object, command: Command) => {
      const cluster =
        explicitName ?? (await selectedClusterName(command.optsWithGlobals<{ cluster?: string }>().cluster));
      if (cluster === undefined) {
        throw new CoveyError('not-found', 'No cluster is selected.', {
          hint: 'Run `covey cluster list` to list the saved clusters, then `covey logout NAME`.',
        });
      }
      await forgetCluster(cluster);
      if (isJson(command)) printJson({ cluster });
      else print(`Logged out of the cluster ${cluster}. The token stays valid for anyone else who has it.`);
    });
}

/** Derives a cluster name from a host. An IPv6 address contains colons, which names may not. */
const clusterNameOf = (host: string): string => host.replaceAll(':', '-').replace(/^-+/, '');
