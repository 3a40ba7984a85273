import { additionalNodes, isFullyBalanced } from '../../app/definition/balanced.ts';
import type { AppRecord } from '../../app/record.ts';
import { isBalancingSuspended } from '../../app/stopped.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { RollingUpdateInput } from './deploy-input.ts';

/** The roles that the nodes of a multi-node app have in a deploy. */
export interface NodeRoles {
  /** The additional nodes that get the release, in the order in which they are updated. */
  targets: string[];
  /** The nodes in `targets` that run the previous release. */
  runningOld: string[];
  /** The nodes that run the previous release and do not get the new one. */
  removed: string[];
  /** The new master, if it runs services of the previous release. */
  promoted: string | undefined;
  /**
   * True if no requests are held while the master is stopped, because other nodes serve all sites
   * or the master is not running anyway.
   */
  skipsHold: boolean;
  /** The nodes in `targets` that are updated after the master. */
  afterMaster: string[];
  /** The old master, if it keeps running until the new master and all other nodes are healthy. */
  stoppedLast: string | undefined;
  /** True if only the master gets requests, because a multi-node service is stopped. */
  isSuspended: boolean;
}

/** Returns the roles of the nodes, or undefined if the deploy involves no other node that runs services. */
export function findNodeRoles(input: RollingUpdateInput): NodeRoles | undefined {
  const roles = rolesOf(input);
  const { targets, removed, promoted, stoppedLast } = roles;
  return [...targets, ...removed, promoted, stoppedLast].some((node) => node !== undefined)
    ? roles
    : undefined;
}

function rolesOf(input: RollingUpdateInput): NodeRoles {
  const { existing, record, additionalSurveys, survey, oldSurvey = survey } = input;
  const old = existing?.record;
  const stoppedLast = isOldMasterStoppedLast(input) ? old?.master : undefined;
  const oldNodes = (old ? additionalNodes(old) : []).filter((node) => additionalSurveys[node] !== undefined);
  const newNodes = additionalNodes(record).filter(
    (node) => additionalSurveys[node] !== undefined && node !== old?.master,
  );
  const rank = (nodeSurvey: NodeSurvey | undefined) => updateRankOf(record, nodeSurvey);
  const targets = newNodes
    .filter((node) => node !== record.master)
    .toSorted((a, b) => rank(additionalSurveys[a]) - rank(additionalSurveys[b]));
  const runningOld = targets.filter((node) => oldNodes.includes(node));
  const isRunningElsewhere = runningOld.some((node) => additionalSurveys[node]?.running);
  const isMasterFirst = isRunningElsewhere && !(oldSurvey.running && (oldSurvey.answers?.http ?? true));
  const isSuspended = [old, record].some((each) => each !== undefined && isBalancingSuspended(each));
  const isCovered =
    old !== undefined &&
    !isSuspended &&
    runningOld.some((node) => additionalSurveys[node]?.running && additionalSurveys[node].answers?.https) &&
    isFullyBalanced(old) &&
    isFullyBalanced(record);
  return {
    targets,
    runningOld,
    removed: oldNodes.filter(
      (node) => node !== record.master && !targets.includes(node) && node !== old?.master,
    ),
    promoted: oldNodes.find((node) => node === record.master),
    skipsHold: isCovered || (isMasterFirst && !oldSurvey.running) || stoppedLast !== undefined,
    // If the master is not serving while other nodes are, they keep running until it serves again.
    afterMaster: isMasterFirst
      ? targets
      : targets.filter((node) => rank(additionalSurveys[node]) > rank(oldSurvey)),
    stoppedLast,
    isSuspended,
  };
}

/**
 * Returns whether the old master keeps running until the new one is healthy. That is the case if
 * all services are quorum members: none has to be a single instance, and two members must never be
 * down at once.
 */
function isOldMasterStoppedLast({ existing, record, data }: RollingUpdateInput): boolean {
  if (!existing || existing.record.master === record.master || data.from !== 'volumes') return false;
  return [existing.record, record].every(({ ct, balanced }) =>
    Object.keys(ct).every((service) => balanced?.quorum?.includes(service)),
  );
}

/**
 * Returns a node's rank in the update order of quorum members: unhealthy members first, then
 * followers, then the leader.
 */
export function updateRankOf({ balanced }: AppRecord, survey: NodeSurvey | undefined): number {
  const roles = (balanced?.quorum ?? []).map(
    (service) => survey?.containers.find((each) => each.service === service && each.role)?.role,
  );
  if (roles.includes(undefined)) return 0;
  return roles.includes('leader') ? 2 : 1;
}
