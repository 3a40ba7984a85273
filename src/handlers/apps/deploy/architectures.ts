import { additionalNodes } from '../../../app/definition/balanced.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { PeerClients } from '../../../rpc/peer-client.ts';

const LOOKUP_TIMEOUT_MS = 3_000;

/** Returns a node's CPU architecture, or undefined if it is unreachable. */
export async function lookUpArchitecture(
  peer: PeerClients,
  node: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const deadline = AbortSignal.any([signal, timeoutSignal(LOOKUP_TIMEOUT_MS)]);
    return (await peer(node).Hello({}, { signal: deadline })).architecture;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** Adds the architecture to images that were stored without one, if their node is live. */
export async function withArchitecture(
  peer: PeerClients,
  images: PastRelease['images'],
  { live, signal }: { live: readonly string[]; signal: AbortSignal },
): Promise<PastRelease['images']> {
  if (images.architecture !== undefined || !live.includes(images.node)) return images;
  const architecture = await lookUpArchitecture(peer, images.node, signal);
  return architecture === undefined ? images : { ...images, architecture };
}

/**
 * Compares the CPU architectures of the nodes in a release's placement. A node that cannot run the
 * master's images builds or pulls its own, which a slave cannot do when a failover needs it most.
 * @returns warnings for the plan
 * @throws CoveyError `refused` for a new pair of master and slave with different architectures
 */
export async function checkArchitectures(
  peer: PeerClients,
  { record, old, live }: { record: AppRecord; old: AppRecord | undefined; live: readonly string[] },
  signal: AbortSignal,
): Promise<Problem[]> {
  const { master, slave } = record;
  const additional = additionalNodes(record);
  const involved = new Set([master, slave, old?.master, ...additional]);
  const liveInvolved = live.filter((node) => involved.has(node));
  if (liveInvolved.length < 2) return [];
  // An unreachable slave does not block a deploy, and checks each image itself later.
  const lookUp = (node: string) => lookUpArchitecture(peer, node, signal);
  const architectures = new Map(
    await Promise.all(liveInvolved.map(async (node) => [node, await lookUp(node)] as const)),
  );
  const differs = (node: string) =>
    Boolean(architectures.get(node) && architectures.get(master)) &&
    architectures.get(node) !== architectures.get(master);
  const describeNode = (node: string) => `${node} (${architectures.get(node)})`;

  const warnings: Problem[] = [];
  const warn = (fields: Pick<Problem, 'node' | 'subject' | 'message' | 'fix'>) =>
    warnings.push(createWarning('architecture-differs', fields));
  if (slave && differs(slave)) {
    const message = `The replica ${describeNode(slave)} cannot run the images of the master ${describeNode(master)}.`;
    const hint = `Choose a replica with the architecture ${architectures.get(master)}.`;
    const isExistingPair = [master, slave].every((node) => node === old?.master || node === old?.slave);
    if (!isExistingPair) throw new CoveyError('refused', message, { hint });
    warn({
      node: slave,
      subject: 'slave',
      message: `${message} A failover has to build or pull them first.`,
      fix: hint,
    });
  }
  if (old && differs(old.master)) {
    warn({
      node: master,
      subject: 'master',
      message: `The app moves from ${describeNode(old.master)} to ${describeNode(master)}. Its images are built or pulled again, and may differ.`,
      fix: 'Check that its data files are portable between these architectures.',
    });
  }
  for (const node of additional.filter(differs))
    warn({
      node,
      message: `${describeNode(node)} cannot run the images of ${describeNode(master)}, so it builds or pulls its own.`,
    });
  return warnings;
}
