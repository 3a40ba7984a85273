import { z } from 'zod';
import { projectOf } from '../../../app/identity.ts';
import { isManagedContainer } from '../../../app/plain-project.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecord, loadRecords } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { serviceNameSchema } from '../start-message.ts';

export const forwardTargetSchema = z.object({
  app: z.string().min(1),
  service: serviceNameSchema,
  port: z.number().int().min(1).max(65_535),
});

export type ForwardTarget = z.output<typeof forwardTargetSchema>;

export interface ForwardTargetDeps extends Pick<ClusterContext, 'node' | 'kv' | 'deployRoot'> {
  engine: Pick<Engine, 'containers'>;
}

/** Reads all records only to explain a failure, because this runs for every connection. */
export async function loadForwardedApp(kv: Kv, app: string, signal: AbortSignal): Promise<ExistingRecord> {
  return (await loadRecord(kv, app, signal)) ?? findApp(await loadRecords(kv, signal), app);
}

/**
 * Returns the container on this node that receives connections. Errors: as
 * `chooseForwardedContainer`.
 */
export async function findForwardedContainer(
  { node, deployRoot, kv, engine }: ForwardTargetDeps,
  { app, service }: ForwardTarget,
  signal: AbortSignal,
): Promise<Container> {
  const existing = await loadForwardedApp(kv, app, signal);
  const listed = await engine.containers({ project: projectOf(app), signal });
  // A compose project that covey has not started may have the same name as the app.
  const containers = listed.filter((each) => !each.oneOff && isManagedContainer(each, deployRoot));
  return chooseForwardedContainer(containers, { existing, service, node });
}

/**
 * Returns the first running container of a service.
 * @throws CoveyError `not-found` for an unknown service, `refused` if the service is not running on
 * this node, and `denied` if a tenant would reach the node's own ports
 */
export function chooseForwardedContainer<
  T extends Pick<Container, 'name' | 'service' | 'state' | 'hostNetwork'>,
>(
  containers: readonly T[],
  { existing, service, node }: { existing: Omit<ExistingRecord, 'index'>; service: string; node: string },
): T {
  const { name: app, record } = existing;
  if (record.master !== node)
    throw new CoveyError('refused', `${app} has just moved to ${record.master}.`, { hint: 'Connect again.' });
  // Another service can share the network of the one that uses the host's.
  if (record.owner && containers.some(({ hostNetwork }) => hostNetwork)) {
    throw new CoveyError(
      'denied',
      `Cannot forward a port to ${app}: it belongs to a tenant and uses the host network.`,
      {
        hint: 'Deploy the app without `network_mode: host`.',
      },
    );
  }
  const own = containers.filter((each) => each.service === service);
  const running = own.find(({ state }) => state === 'running');
  if (running) return running;
  const { stopped, importing } = record;
  if (importing) {
    throw new CoveyError('refused', `${app} is not running, because its import has not finished.`, {
      hint: 'Run the same `covey app import` command again to finish the import.',
    });
  }
  if (stopped && (stopped.services?.includes(service) ?? true)) {
    const subject = stopped.services ? `Service ${service} of ${app}` : app;
    throw new CoveyError('refused', `${subject} is stopped.`, { hint: `Run \`covey start ${app}\` first.` });
  }
  if (own.length === 0 && containers.length > 0) {
    const services = [...new Set(containers.map((each) => each.service))];
    throw new CoveyError('not-found', `${app} has no container for service ${service}.`, {
      hint: `Choose one of these services: ${services.join(', ')}.`,
    });
  }
  const states = own.map(({ name, state }) => `${name} is ${state}`).join(', ') || 'it has no container';
  throw new CoveyError('refused', `Service ${service} of ${app} is not running on ${node}: ${states}.`, {
    hint: `During a deploy or a move, connect again afterwards. Otherwise run \`covey logs ${app}\`.`,
  });
}
