import { Command } from 'commander';
import { programCommit } from '../lib/commit.ts';
import { asCoveyError } from '../lib/errors.ts';
import { version as cliVersion } from '../lib/version.ts';
import { clusterMethods } from '../rpc/proto.ts';
import { isJson } from './options.ts';
import { print, printJson, sanitizeLine } from './output.ts';
import { type CliSession, withPeer } from './session.ts';

// Longer than a peer waits for the other peers.
const PEERS_TIMEOUT_MS = 5_000;

/** The result of `covey version`. With `--json`, it is printed unchanged. */
interface Versions {
  version: string;
  /** Empty if unknown. */
  commit: string;
  /** Sorted by name. Version and commit are empty if the peer is unreachable. */
  nodes: { name: string; version: string; commit: string }[];
  /** The reason why the nodes could not be queried. Absent on success. */
  problem?: string;
}

export function versionCommand(): Command {
  return new Command('version')
    .description('print the versions of the CLI and of each reachable peer')
    .addHelpText('after', '\nExample:\n  covey version')
    .action(async (_: object, command: Command) => {
      const versions: Versions = {
        version: cliVersion,
        commit: programCommit(),
        ...(await fetchPeerVersions(command)),
      };
      if (isJson(command)) printJson(versions);
      else print(versionsText(versions));
    });
}

async function fetchPeerVersions(command: Command): Promise<Pick<Versions, 'nodes' | 'problem'>> {
  const request = ({ connection, signal }: CliSession) =>
    connection.call(clusterMethods.Nodes, {}, { signal });
  try {
    const { nodes } = await withPeer(command, request, {
      timeoutSignal: AbortSignal.timeout(PEERS_TIMEOUT_MS),
    });
    return {
      nodes: nodes.map(({ name, version, commit, silent: isUnreachable }) =>
        isUnreachable ? { name, version: '', commit: '' } : { name, version, commit },
      ),
    };
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code === 'cancelled') throw error;
    // The CLI's own version is printed even without a cluster.
    return { nodes: [], problem: error.message };
  }
}

function versionsText({ nodes, problem, ...cli }: Versions): string {
  const width = Math.max(...nodes.map(({ name }) => name.length));
  return [
    `covey ${withCommit(cli)}`,
    ...nodes.map((node) => `${node.name.padEnd(width)}  ${withCommit(node) || 'unreachable'}`),
    ...(problem === undefined ? [] : [`Cannot get the versions of the peers: ${problem}`]),
  ]
    .map(sanitizeLine)
    .join('\n');
}

function withCommit({ version, commit }: Pick<Versions, 'version' | 'commit'>): string {
  return commit === '' ? version : `${version} (${commit})`;
}
