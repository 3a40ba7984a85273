import { furtherNodes, servicesOn } from '../../app/definition/balanced.ts';
import { type HostNeeds, needsFor } from '../../app/definition/host-needs.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import { type Survey, surveyResult } from '../../engine/actions/survey.ts';
import type { Operation } from '../../engine/operations/operation.ts';
import type { Action } from '../../engine/plan.ts';
import { asCoveyError } from '../../lib/errors.ts';

/** Where an app comes from that is not there yet, and whose it is to be. */
type First = Extract<Action, { kind: 'survey' }>['first'];

/** What a node holds of an app. `names`: also who else has these, its volumes if none are given. */
export async function lookAt(
  node: string,
  about: {
    operation: Pick<Operation, 'prepare'>;
    name: string;
    volumes: readonly string[];
    title?: string;
    /** The app, where it is the one whose data is taken. */
    source?: string | undefined;
    replicas?: boolean;
    answers?: boolean;
    names?: Extract<Action, { kind: 'survey' }>['names'];
    /** What a release takes of the node. Errors: `refused` where it could not start there. */
    host?: HostNeeds | undefined;
    first?: First;
    /** Also which states of the volumes it has, or what another node lacks that has these. */
    states?: boolean;
    lacks?: Survey['states'];
  },
): Promise<Survey> {
  const { operation, name, title = 'inspect the containers and volumes', source, host, first } = about;
  const { replicas = false, answers = false, states, lacks } = about;
  const volumes = [...about.volumes];
  const { names = { volumes, containers: [] } } = about;
  const wanted = { name, project: projectOf(name), volumes, replicas, answers, host, names, first };
  const action = { kind: 'survey', ...wanted, states, lacks } as const;
  return surveyResult.parse(await operation.prepare(node, title, action, source));
}

/** The same of the other nodes of an app. One that does not answer follows by itself. */
export async function lookAtFurther(about: {
  operation: Pick<Operation, 'prepare' | 'signal'>;
  name: string;
  old: AppRecord | undefined;
  record: AppRecord;
  volumes: readonly string[];
  live: readonly string[];
  /** What the release takes of a node; of the others only what their services do. */
  host: HostNeeds | undefined;
  first?: First;
}): Promise<Record<string, Survey>> {
  const { operation, name, old, record, volumes, live, host, first } = about;
  const nodes = new Set([...furtherNodes(record), ...(old ? furtherNodes(old) : [])]);
  const found: Record<string, Survey> = {};
  for (const node of nodes) {
    if (!live.includes(node)) continue;
    try {
      const services = servicesOn(node, record);
      found[node] = await lookAt(node, {
        operation,
        name,
        volumes,
        answers: true,
        first,
        host: host && services.length > 0 ? needsFor(services, host) : undefined,
      });
    } catch (thrown) {
      operation.signal.throwIfAborted();
      if (asCoveyError(thrown).code !== 'unavailable') throw thrown;
    }
  }
  return found;
}
