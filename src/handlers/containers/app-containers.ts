import { furtherNodes } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import type { Existing } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { assertMasterAlive } from '../apps/targets.ts';

export interface Wanted {
  app: string;
  service: string;
  container: string;
}

export function isWanted({ service, container }: Wanted, { service: its, name }: Container): boolean {
  return (service === '' || its === service) && (container === '' || name === container);
}

/**
 * Those of them that are on this node, in any state, by name.
 * @throws CoveyError `not-found`, with what there is instead
 */
export async function containersOf(
  { node, engine }: { node: string; engine: Pick<Engine, 'containers'> },
  wanted: Wanted,
  signal: AbortSignal,
): Promise<Container[]> {
  const { app, service, container } = wanted;
  const all = await engine.containers({ project: projectOf(app), signal });
  if (all.length === 0) {
    throw new CoveyError('not-found', `${app} has no container on ${node}.`, {
      hint: `Run \`covey app ${app}\` to see the app's state and problems.`,
    });
  }
  const services = [...new Set(all.map((one) => one.service))];
  if (service !== '' && !services.includes(service)) {
    throw new CoveyError('not-found', `${app} has no container for service ${service}.`, {
      hint: `Choose one of these services: ${services.join(', ')}.`,
    });
  }
  const found = all.filter((one) => isWanted(wanted, one));
  if (found.length > 0) return found;
  throw new CoveyError('not-found', `${app} has no container ${container} on ${node}.`, {
    hint: `Choose one of these containers: ${all.map(({ name }) => name).join(', ')}.`,
  });
}

/**
 * The node whose containers of an app are meant: the one that is named, or its master where none is
 * (empty).
 * @throws CoveyError `refused` where it runs nothing of the app, or is not alive
 */
export function nodeMeant(existing: Existing, named: string, members: readonly Member[]): string {
  const { name, record } = existing;
  const live = liveNames(members);
  const node = named === '' ? record.master : named;
  const all = [record.master, ...furtherNodes(record)];
  if (node === record.master) assertMasterAlive(existing, live);
  else if (!all.includes(node)) {
    throw new CoveyError('refused', `${name} runs no services on ${node}.`, {
      hint: `Choose one of the app's nodes: ${all.join(', ')}.`,
    });
  } else if (!live.includes(node)) {
    throw new CoveyError('refused', `${node}, which runs services of ${name}, is down or unreachable.`, {
      hint: `Choose another of the app's nodes: ${all.join(', ')}. Run \`covey nodes\` to see which are alive.`,
    });
  }
  return node;
}
