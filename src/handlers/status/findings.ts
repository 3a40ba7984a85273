import { SWARM_PREFIX } from '../../app/keys.ts';
import { isStatusReason, statusProblem } from '../../cluster/status-reasons.ts';
import type { Finding } from '../../generated/covey/v1/Finding.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';

/** Returns a problem for each failed periodic check of a node, and a notice for each warning. */
export function findingProblems(nodes: readonly NodeStatus[]): Problem[] {
  return nodes.flatMap(({ name = '', reachable, findings = [] }) =>
    (reachable ? findings : [])
      .filter(({ state }) => state === 'error' || state === 'warning')
      .map((finding) => (finding.app ? appProblem(name, finding) : nodeProblem(name, finding))),
  );
}

const genericReason = ({ state }: Finding) => (state === 'error' ? 'check-failed' : 'check-warning');

/** Also handles an older peer's finding about several apps, which no tenant may see. */
function nodeProblem(node: string, finding: Finding): Problem {
  const { check, state, found } = finding;
  return statusProblem(genericReason(finding), {
    node,
    subject: check,
    message: `The check "${check}" ${state === 'error' ? 'failed' : 'has a warning'} on ${node}: ${found}`,
    fix: `Run \`covey node doctor ${node}\` to see how to fix it.`,
  });
}

function appProblem(node: string, finding: Finding): Problem {
  const { app = '', check, subject, reason = '', found, hint = '' } = finding;
  // A newer peer may send a reason that this version does not have.
  return statusProblem(isStatusReason(reason) ? reason : genericReason(finding), {
    node,
    // A swarm key can bind addresses too, but it is not an app.
    ...(app.startsWith(SWARM_PREFIX) ? { subject: `${app} ${subject}` } : { app, subject: subject || check }),
    message: `On ${node}, ${found}`,
    fix: `${hint.charAt(0).toUpperCase()}${hint.slice(1)}`,
  });
}
