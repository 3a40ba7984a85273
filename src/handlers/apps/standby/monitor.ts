import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import { type NamedRecord, parseRecord } from '../../../app/record.ts';
import { tenantViewOf } from '../../../cluster/tenant-view.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Member } from '../../../consul/members.ts';
import type { HostObstacle } from '../../../engine/actions/host-ready.ts';
import type { CheckStandby, StandbyObstacle } from '../../../engine/actions/survey.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { joinSentences, singleLine } from '../../../lib/output-block.ts';
import type { FactPublisher } from '../../../observed/node-facts.ts';
import type { NodeReading } from './node-readings.ts';
import { findStandbyObstacles, type StandbyApp } from './obstacles.ts';
import type { ReadReleaseNeeds } from './release-needs.ts';

/** How often to call `refresh`. An app that is blocked, or whose release is missing, is checked each time. */
export const STANDBY_POLL_INTERVAL_MS = 5_000;
/** How often all apps are checked while the records of this node's apps do not change. */
const FULL_CHECK_INTERVAL_MS = 30_000;

interface MonitorDeps extends FactPublisher {
  node: string;
  view(): ClusterView | undefined;
  members(): readonly Member[];
  readNeeds: ReadReleaseNeeds;
  startReading(signal: AbortSignal): NodeReading;
}

/** Checks whether this node could take over the apps whose slave it is, and publishes the obstacles. */
export interface StandbyMonitor {
  /** Checks the apps that are due. */
  refresh(signal: AbortSignal): Promise<void>;
  check: CheckStandby;
}

export function createStandbyMonitor(deps: MonitorDeps): StandbyMonitor {
  const { node, readNeeds } = deps;
  const blocked = new Map<string, StandbyObstacle>();
  /** The apps whose release was here at their last check. */
  const known = new Map<string, StandbyApp>();
  let lastFullCheck = { at: Number.NEGATIVE_INFINITY, records: '' };

  const allApps = () => recordedAppsIn(deps.view() ?? { apps: [] });
  const isStandby = ({ record }: NamedRecord) => record.slave === node && automaticFailoverOf(record);
  const publish = () =>
    deps.publish('standby', new Map([...blocked].map(([app, obstacle]) => [app, { app, ...obstacle }])));

  function describe({ name, record }: NamedRecord, obstacles: readonly HostObstacle[]) {
    if (obstacles.length === 0) return undefined;
    const viewer = record.owner && { tenant: record.owner, members: deps.members(), requested: name };
    const redact = viewer ? tenantViewOf(viewer, allApps()).redact : (text: string) => text;
    const causes = obstacles.map(({ what }) => what).join('; ');
    const cures = joinSentences([...new Set(obstacles.map(({ cure }) => cure))]);
    return {
      cause: redact(singleLine(`the replica ${node} cannot start the app: ${causes}`)),
      fix: redact(singleLine(`On ${node}: ${cures}`)),
    };
  }

  function obstaclesOf(
    app: StandbyApp,
    apps: readonly NamedRecord[],
    reading: NodeReading,
    signal: AbortSignal,
  ) {
    const neighbors = [...known.values()].filter(
      ({ name, record }) => name !== app.name && record.master === app.record.master,
    );
    const isBlocked = (name: string) => blocked.has(name);
    return findStandbyObstacles(reading, app, { node, apps, arriving: neighbors, isBlocked }, signal);
  }

  async function update(due: readonly NamedRecord[], signal: AbortSignal): Promise<void> {
    const reading = deps.startReading(signal);
    const apps = allApps();
    const found = new Map<string, HostObstacle[]>();
    // A failover runs the same code, and would fail with the same error.
    const reportFailure = (app: string) => (thrown: unknown) => {
      signal.throwIfAborted();
      const { message, hint = `Run \`covey node doctor ${node}\`.` } = asCoveyError(thrown);
      found.set(app, [{ what: message.replace(/\.$/, ''), cure: hint }]);
      return undefined;
    };
    for (const app of due) {
      const needs = await readNeeds(app, signal).catch(reportFailure(app.name));
      if (needs) known.set(app.name, { ...app, needs });
      else known.delete(app.name);
    }
    for (const app of due.flatMap(({ name }) => known.get(name) ?? [])) {
      const obstacles = await obstaclesOf(app, apps, reading, signal).catch(reportFailure(app.name));
      if (obstacles) found.set(app.name, obstacles);
    }
    for (const app of due) {
      const obstacle = describe(app, found.get(app.name) ?? []);
      if (obstacle) blocked.set(app.name, obstacle);
      else blocked.delete(app.name);
    }
    publish();
  }

  return {
    async refresh(signal) {
      const own = allApps().filter(({ record }) => record.master === node || record.slave === node);
      const standby = own.filter(isStandby);
      const names = new Set(standby.map(({ name }) => name));
      for (const state of [blocked, known])
        for (const name of state.keys()) if (!names.has(name)) state.delete(name);
      const current = { at: performance.now(), records: own.map(({ index }) => index).join() };
      const isFull =
        current.records !== lastFullCheck.records || current.at - lastFullCheck.at >= FULL_CHECK_INTERVAL_MS;
      if (isFull) lastFullCheck = current;
      // During a failover, a probe could occupy the subnet that the app is about to use.
      const lost = deps.members().flatMap(({ name, state }) => (state === 'alive' ? [] : name));
      const due = standby.filter(
        ({ name, record }) =>
          !lost.includes(record.master) && (isFull || blocked.has(name) || !known.has(name)),
      );
      await update(due, signal);
    },

    async check(name, { proposed }, signal) {
      if (proposed === undefined) {
        const due = allApps().filter((app) => app.name === name && isStandby(app));
        await update(due, signal);
        return due.length > 0 ? blocked.get(name) : undefined;
      }
      const app = { name, record: parseRecord(name, proposed.record) };
      const needs = proposed.needs ?? (await readNeeds(app, signal));
      if (needs === undefined) return undefined;
      // Secrets are the same on all nodes, and those of a new app cannot be read without its record.
      const external = needs.external.filter(({ kind }) => kind !== 'secret');
      const candidate = { ...app, needs: { ...needs, external } };
      return describe(app, await obstaclesOf(candidate, allApps(), deps.startReading(signal), signal));
    },
  };
}
