import type { Examine } from '../../doctor/check.ts';
import type { Finding } from '../../generated/covey/v1/Finding.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';

type DoctorDeps = Pick<Deps, 'node' | 'members' | 'peer' | 'bounds'> & { examine: Examine };

/** Each node examines itself. This one is not asked by the network, which may be what is wrong. */
export function doctor(deps: DoctorDeps): Handlers['Cluster']['Doctor'] {
  return async ({ node, all }, { signal }) => {
    if (all && node !== '')
      throw new CoveyError('invalid', '`--all` cannot be combined with a node name.', {
        hint: 'Specify either `--all` or one node.',
      });
    const { names, unknown } = all ? await everybody(deps) : { names: [node || deps.node], unknown: [] };
    const found = await Promise.all(names.map((name) => examineNode(deps, name, signal)));
    return { findings: [...found.flat(), ...unknown] };
  };
}

export function doctorHere(deps: Pick<DoctorDeps, 'node' | 'examine'>): Handlers['Peer']['Doctor'] {
  return async (_request, { signal }) => ({ findings: await here(deps, signal) });
}

/** Without Consul only this node is known; it is examined all the same. */
async function everybody({ node, members }: DoctorDeps): Promise<{ names: string[]; unknown: Finding[] }> {
  try {
    const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
    return { names: present, unknown: [] };
  } catch (thrown) {
    const found = `Cannot list the other nodes: ${asCoveyError(thrown).message}`;
    const hint = 'Run `docker start covey-consul`, then check `docker logs --tail 20 covey-consul`.';
    return { names: [node], unknown: [{ node, check: 'members', state: 'error', found, hint }] };
  }
}

async function here(
  { node, examine }: Pick<DoctorDeps, 'node' | 'examine'>,
  signal: AbortSignal,
): Promise<Finding[]> {
  return (await examine(signal)).map((examined) => ({ node, ...examined }));
}

/** One that Consul calls failed is asked too: its peer may be well. */
async function examineNode(deps: DoctorDeps, node: string, signal: AbortSignal): Promise<Finding[]> {
  if (node === deps.node) return here(deps, signal);
  try {
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(deps.bounds.examine)]);
    return (await deps.peer(node).Doctor({}, { signal: bounded })).findings;
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (signal.aborted) throw asCoveyError(signal.reason);
    if (error.code === 'not-found') {
      // That there is no such node, as whoever looked for its address says it.
      throw new CoveyError('not-found', error.message, {
        cause: thrown,
        hint: 'Run `covey nodes` to list the nodes.',
      });
    }
    const found = `The peer is unreachable: ${error.message}`;
    const hint = `Run \`docker start covey-peer\` on ${node}. If the peer does not start, run \`covey doctor\` on that node to see why.`;
    return [{ node, check: 'peer', state: 'error', found, hint }];
  }
}
