// The parts of a copy's source that read from this node and from the cluster, instead of a backup.
import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { currentReportOf } from '../../../cluster/node-reports.ts';
import { appSizes } from '../../../cluster/placement/cluster-nodes.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { backgroundEnvironment, runCommand } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Vault } from '../../secrets/index.ts';
import type { CopyContents, CopySource } from './copy.ts';

/** Copies a release directory into the new directory `into`, because the containers may write to it. */
export async function copyReleaseDirectory(
  release: string,
  into: string,
  signal: AbortSignal,
): Promise<void> {
  await mkdir(into);
  const args = ['--archive', '--reflink=auto', '--', release, join(into, basename(release))];
  await runCommand('cp', args, { env: backgroundEnvironment, signal, timeoutMs: 0 });
}

/** Returns a function that reads the app's current secrets. */
export function vaultSecretReader(
  vault: Pick<Vault, 'find' | 'open'>,
  { name: app, record }: NamedRecord,
  signal: AbortSignal,
): CopyContents['readSecret'] {
  return async (name) => {
    const id = { app, owner: record.owner, name };
    const stored = await vault.find(id, signal);
    return stored && vault.open(id, stored, signal);
  };
}

/**
 * A copy that does not fit would make the node swap, which slows down the apps that it runs.
 * @throws CoveyError `refused`
 */
export function assertMemoryForCopy(
  { node, memory }: Pick<ClusterContext, 'node' | 'memory'>,
  { app, term }: Pick<CopySource, 'app' | 'term'>,
): void {
  const nodes = ifAvailable(() => memory.nodes()) ?? [];
  const needed = appSizes(nodes).get(app)?.memoryBytes ?? 0;
  const load = currentReportOf(nodes, node)?.load;
  if (!load || needed <= Number(load.memoryAvailableBytes)) return;
  throw new CoveyError(
    'refused',
    `${node} does not have enough free memory for a ${term} of ${app}, which uses ${formatSize(needed)}.`,
    { hint: 'Free up memory on the node, or give the app another replica.' },
  );
}
