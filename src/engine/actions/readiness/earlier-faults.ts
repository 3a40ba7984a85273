import { z } from 'zod';
import type { StartCondition } from '../../../docker/compose/start-conditions.ts';
import { type Container, isCompletedTask } from '../../../docker/containers.ts';

/** The services that did not work before an operation. Its undo does not wait for them to recover. */
const earlierFaultsSchema = z.object({
  /** They ran, but their health check had not passed. */
  unhealthy: z.array(z.string()),
  /** They had exited with an error, or Docker kept restarting them. */
  down: z.array(z.string()),
});
export type EarlierFaults = z.output<typeof earlierFaultsSchema>;

/** A container that Docker has restarted within this time may be between two crashes. */
const CRASH_LOOP_MS = 10_000;

function isDown(container: Container): boolean {
  const { state, restarts, startedAt } = container;
  if (state === 'running') return restarts > 0 && Date.now() - startedAt.getTime() < CRASH_LOOP_MS;
  return ['restarting', 'exited', 'dead'].includes(state) && !isCompletedTask(container);
}

const isUnhealthy = ({ state, health }: Container): boolean =>
  state === 'running' && (health === 'unhealthy' || health === 'starting');

/** Returns the field of a step's result that records the faults of these containers, if they have any. */
export function faultsFieldOf(containers: readonly Container[]): { faults: EarlierFaults } | undefined {
  const servicesWhere = (matches: (container: Container) => boolean) => [
    ...new Set(containers.filter((each) => !each.oneOff && matches(each)).map(({ service }) => service)),
  ];
  const faults = { unhealthy: servicesWhere(isUnhealthy), down: servicesWhere(isDown) };
  return faults.unhealthy.length + faults.down.length > 0 ? { faults } : undefined;
}

/** Returns the faults in the result of a `drain` or `stop` step. */
export const earlierFaultsOf = (result: unknown): EarlierFaults =>
  z.object({ faults: earlierFaultsSchema }).safeParse(result).data?.faults ?? { unhealthy: [], down: [] };

/** Omits the containers that were down, and treats the unhealthy ones as if they had no health check. */
export function withoutEarlierFaults(containers: readonly Container[], faults?: EarlierFaults): Container[] {
  return containers
    .filter(({ service }) => !faults?.down.includes(service))
    .map((each) => (faults?.unhealthy.includes(each.service) ? { ...each, health: 'none' } : each));
}

/** Returns the conditions of `depends_on` such that a faulty service only has to start. */
export function withoutFaultyConditions(
  conditions: ReadonlyMap<string, readonly StartCondition[]>,
  { unhealthy = [], down = [] }: Partial<EarlierFaults> = {},
): Map<string, StartCondition[]> {
  const relax = (each: StartCondition) =>
    each.condition === 'service_healthy' && [...unhealthy, ...down].includes(each.service)
      ? { ...each, condition: 'service_started' }
      : each;
  return new Map([...conditions].map(([service, all]) => [service, all.map(relax)]));
}
