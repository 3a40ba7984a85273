import type { ClusterContext } from '../../cluster/context.ts';
import type { Finding } from '../../generated/covey/v1/Finding.ts';
import type { RunNodeChecks } from '../../lib/check.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

type DoctorDeps = Pick<ClusterContext, 'node' | 'members' | 'peer' | 'timeouts'> & { examine: RunNodeChecks };

/**
 * Collects the results of the checks that each node runs on itself. This node's checks are called
 * directly, because the network may be what is broken.
 */
export function doctorHandler(deps: DoctorDeps): RpcHandlers['Cluster']['Doctor'] {
  return async ({ node, all }, { signal }) => {
    if (all && node !== '')
      throw new CoveyError('invalid', '`--all` cannot be combined with a node name.', {
        hint: 'Specify either `--all` or one node.',
      });
    const { names, listErrors } = all
      ? await listNodesToCheck(deps)
      : { names: [node || deps.node], listErrors: [] };
    const found = await Promise.all(names.map((name) => checkNode(deps, name, signal)));
    return { findings: [...found.flat(), ...listErrors] };
  };
}

export function nodeDoctorHandler(deps: Pick<DoctorDeps, 'node' | 'examine'>): RpcHandlers['Peer']['Doctor'] {
  return async (_request, { signal }) => ({ findings: await checkThisNode(deps, signal) });
}

/**
 * Lists the members that have not left. If Consul is unreachable, returns only this node and a
 * finding about the failure.
 */
async function listNodesToCheck({
  node,
  members,
}: DoctorDeps): Promise<{ names: string[]; listErrors: Finding[] }> {
  try {
    const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
    return { names: present, listErrors: [] };
  } catch (thrown) {
    const found = `Cannot list the other nodes: ${asCoveyError(thrown).message}`;
    const hint = 'Run `docker start covey-consul`, then check `docker logs --tail 20 covey-consul`.';
    return { names: [node], listErrors: [{ node, check: 'members', state: 'error', found, hint }] };
  }
}

async function checkThisNode(
  { node, examine }: Pick<DoctorDeps, 'node' | 'examine'>,
  signal: AbortSignal,
): Promise<Finding[]> {
  return (await examine(signal)).map((result) => ({ node, ...result }));
}

/** Also queries a node that Consul reports as failed, because its peer may still be healthy. */
async function checkNode(deps: DoctorDeps, node: string, signal: AbortSignal): Promise<Finding[]> {
  if (node === deps.node) return checkThisNode(deps, signal);
  try {
    const timeoutSignal = AbortSignal.any([signal, AbortSignal.timeout(deps.timeouts.examine)]);
    return (await deps.peer(node).Doctor({}, { signal: timeoutSignal })).findings;
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (signal.aborted) throw asCoveyError(signal.reason);
    if (error.code === 'not-found') {
      // The address lookup found no such node. Its message is reused.
      throw new CoveyError('not-found', error.message, {
        cause: thrown,
        hint: 'Run `covey node list` to list the nodes.',
      });
    }
    const found = `The peer is unreachable: ${error.message}`;
    const hint = `Run \`docker start covey-peer\` on ${node}. If the peer does not start, run \`covey node doctor\` on that node to see why.`;
    return [{ node, check: 'peer', state: 'error', found, hint }];
  }
}
