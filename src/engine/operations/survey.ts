import { additionalNodes, balancedServicesOn } from '../../app/definition/balanced.ts';
import { type HostNeeds, hostNeedsForServices } from '../../app/definition/host-needs.ts';
import { projectOf } from '../../app/identity.ts';
import { hasPlainProject } from '../../app/plain-project.ts';
import type { AppRecord } from '../../app/record.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type NodeSurvey, surveyResult } from '../actions/survey.ts';
import type { Action } from '../plan.ts';
import type { AppOperation } from './operation.ts';

/** The repository, branch and future owner of a new app. */
type NewAppOrigin = Extract<Action, { kind: 'survey' }>['first'];

/**
 * Returns a node's containers and volumes of an app. It also finds other projects that use the
 * names in `names`, which defaults to the app's volumes.
 */
export async function surveyNode(
  node: string,
  options: {
    operation: Pick<AppOperation, 'prepare'>;
    name: string;
    volumes: readonly string[];
    title?: string;
    /** The app's name, if it is the operation's source of data and not its target. */
    source?: string | undefined;
    replicas?: boolean;
    answers?: boolean;
    names?: Extract<Action, { kind: 'survey' }>['names'];
    /**
     * A release's host requirements. The survey fails with `refused` if it could not start
     * there.
     */
    host?: HostNeeds | undefined;
    first?: NewAppOrigin;
    /**
     * `states` also reports the states of the volumes on the node. `lacks` also estimates the bytes
     * that another node with these states is missing.
     */
    states?: boolean;
    lacks?: NodeSurvey['states'];
  } & Pick<Extract<Action, { kind: 'survey' }>, 'mounted' | 'unused'>,
): Promise<NodeSurvey> {
  const { operation, name, title = 'inspect the containers and volumes', source, host, first } = options;
  const { replicas = false, answers = false, states, lacks, mounted, unused } = options;
  const volumes = [...options.volumes];
  const { names = { volumes, containers: [] } } = options;
  const query = { name, project: projectOf(name), volumes, replicas, answers, host, names, first };
  const action = {
    kind: 'survey',
    ...query,
    states,
    lacks,
    ...(mounted && { mounted }),
    ...(unused && { unused }),
  } as const;
  return surveyResult.parse(await operation.prepare(node, title, action, source));
}

/**
 * Surveys the old and new additional nodes of an app. An unreachable node is skipped, and catches
 * up automatically later.
 */
export async function surveyAdditionalNodes(options: {
  operation: Pick<AppOperation, 'prepare' | 'signal'>;
  name: string;
  old: AppRecord | undefined;
  record: AppRecord;
  volumes: readonly string[];
  live: readonly string[];
  /** The release's host requirements. Each node is checked only for its own services. */
  host: HostNeeds | undefined;
  first?: NewAppOrigin;
}): Promise<Record<string, NodeSurvey>> {
  const { operation, name, old, record, volumes, live, host, first } = options;
  const before = old ? additionalNodes(old) : [];
  const nodes = new Set([...additionalNodes(record), ...before]);
  const surveys: Record<string, NodeSurvey> = {};
  for (const node of nodes) {
    if (!live.includes(node)) continue;
    try {
      const services = balancedServicesOn(node, record);
      surveys[node] = await surveyNode(node, {
        operation,
        name,
        volumes,
        answers: true,
        first,
        unused: hasPlainProject(record) && !before.includes(node) ? 'containers' : undefined,
        host: host && services.length > 0 ? hostNeedsForServices(services, host) : undefined,
      });
    } catch (thrown) {
      operation.signal.throwIfAborted();
      if (asCoveyError(thrown).code !== 'unavailable') throw thrown;
    }
  }
  return surveys;
}
