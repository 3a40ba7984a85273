import { needsOf, servicesOn } from '../../app/definition/balanced.ts';
import { type AppRecord, deployFolder } from '../../app/record.ts';
import type { RecordedApp, ViewedApp } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';

export interface Situation {
  node: string;
  deployRoot: string;
  /** As the records say; undefined: there is none of it. */
  app: ViewedApp | undefined;
  /** The records are Consul's since the peer started; else what this node knew last. */
  isCurrent: boolean;
  /** The peer comes up: what runs here may have been another node's for long. */
  isBoot: boolean;
  /** Its record is gone that this node knew last, and there are records of others. */
  isDestroyed: boolean;
  /** It has not run since the peer came up, or covey stopped it. Of all else people decide. */
  isDue: boolean;
  /** When the machine booted, in milliseconds since the epoch. */
  bootedAt: number;
  /** Of its compose project, in any state. */
  containers: readonly Container[];
  /** Those of its replicated volumes that are live here. */
  volumes: readonly string[];
  folders: readonly string[];
  /** Where it runs on several nodes: this one is taken out of the balance. */
  isOut: boolean;
  /** All of the recorded release is here, or nobody would take over here. */
  hasRelease: boolean;
  /** It must not run here without the lease, which this node does not hold. */
  isForbidden: boolean;
  /** What has failed, and is tried again after a while. */
  later: Pick<ReadonlySet<Work>, 'has'>;
  /** Undefined: nobody was asked yet. Then the decision says whether it is worth to ask. */
  asked?: Asked | undefined;
}

/** An app that an operation has started here and not recorded yet: nothing else counts then. */
export interface Unrecorded {
  node: string;
  app: ViewedApp | undefined;
  /** The operation's coordinator, and whether this node talks with that. */
  by: string;
  isReached: boolean;
  /** Consul's leader has not been heard for as long as a new one takes to be there. */
  isSilent: boolean;
}

export interface Asked {
  isLocked: boolean;
  /** What an operation has left on this node is to be undone, which starts the app by itself. */
  isToBeUndone: boolean;
  /** As Consul's leader says; absent: as recorded, since nobody takes it over by himself. */
  master?: string | undefined;
  /** Why the app would start on nothing; absent: it has its data. */
  lost?: string | undefined;
}

/**
 * `start`: bring up the recorded release. `stop`: these containers, or all; they stay. `clear`:
 * take away what is here of another's app, with snapshots of its data, or folders that an own one
 * does not need. `follow`: bring the services
 * beside the master to the recorded release. `fetch`: get the whole release, for a takeover. `ask`:
 * only people can decide. `wait`: `soon` where nobody tells of its end.
 */
export type Decision =
  | { verdict: 'start' | 'clear' | 'follow' | 'fetch' }
  | { verdict: 'stop'; containers?: readonly Container[]; why: string }
  | { verdict: 'wait'; soon: boolean; why: string }
  | { verdict: 'ask'; why: string }
  | { verdict: 'settled'; why?: string };

export type Work = 'start' | 'stop' | 'clear' | 'follow' | 'fetch';
export type ToDo = Extract<Decision, { verdict: Work }>;

export const isWork = (decision: Decision): decision is ToDo =>
  !['wait', 'ask', 'settled'].includes(decision.verdict);

/** What becomes of one app on this node. All that is decided about it is decided here. */
export function decide(situation: Situation | Unrecorded): Decision {
  if ('by' in situation) return decideUnrecorded(situation);
  const { node, app, isBoot, isDestroyed, asked } = situation;
  if (app === undefined) {
    // One that was never known here may be just being deployed; without any record all are lost.
    const running = isBoot && isDestroyed ? situation.containers.filter(isRunningOf(situation)) : [];
    if (running.length === 0) return { verdict: 'settled' };
    return asked?.isLocked ? busy : stop(running, 'the app was destroyed while this node was offline');
  }
  // `covey status` says what is wrong. What did not come up does once that is put right.
  if ('error' in app)
    return situation.isDue && !isUp(situation)
      ? { verdict: 'wait', soon: false, why: "the app's record cannot be read" }
      : { verdict: 'settled' };
  return app.record.master === node ? decideOwn(situation, app) : decideOthers(situation, app);
}

/**
 * An operation that is cut off from this node is undone without it, by starting the app where it
 * was: so another master's stops here. This node's own runs nowhere else, and goes on: people hear
 * that what it writes is given up by the undo.
 */
function decideUnrecorded({ node, app, by, isReached, isSilent }: Unrecorded): Decision {
  const master = masterOf(app);
  // A new app runs nowhere else. A coordinator here gives up with its lock, and undoes it.
  if (master === undefined || by === node || isReached || !isSilent)
    return { verdict: 'wait', soon: true, why: 'an operation has not finished' };
  if (master !== node)
    return {
      verdict: 'stop',
      why:
        `the move to this node is not committed, so the app's master is still ${master}, ` +
        `and neither Consul's leader nor the coordinator ${by} is reachable`,
    };
  return {
    verdict: 'ask',
    why:
      'The app was started by an uncommitted operation, ' +
      `and neither Consul's leader nor the coordinator ${by} is reachable. The app keeps running. ` +
      'When they are reachable again, the operation is undone, ' +
      'and the data written since it started is saved as a safety snapshot.',
  };
}

/** This node is the master: all of it runs here, unless somebody has stopped it. */
function decideOwn(situation: Situation, app: RecordedApp): Decision {
  const { node, isDue, isForbidden, later, asked } = situation;
  if (!isDue && hasBesides(situation, app)) {
    if (later.has('clear')) return hasFailed;
    return asked?.isLocked ? busy : { verdict: 'clear' };
  }
  if (!isDue || isUp(situation)) return { verdict: 'settled' };
  if (isForbidden)
    return { verdict: 'wait', soon: true, why: 'the lease is not held, so the app may have failed over' };
  if (asked?.isLocked) return busy;
  if (asked?.isToBeUndone)
    return { verdict: 'wait', soon: true, why: 'an interrupted operation must be undone first' };
  if (asked && 'master' in asked && asked.master !== node)
    return {
      verdict: 'settled',
      why: `Not starting the app because ${asked.master === undefined ? 'it has no record' : `its master is ${asked.master}`}`,
    };
  if (asked?.lost !== undefined) return { verdict: 'ask', why: asked.lost };
  return later.has('start') ? hasFailed : { verdict: 'start' };
}

/** Another node is the master: here is what the record wants of this one, and nothing else. */
function decideOthers(situation: Situation, { name, record }: RecordedApp): Decision {
  const { node, deployRoot, isBoot, isCurrent, later, asked } = situation;
  const folder = deployFolder(deployRoot, name, record);
  const services = servicesOn(node, record);
  // Of an older release services would tell visitors what is no longer so.
  const running = situation.containers
    .filter(isRunningOf(situation))
    .filter((one) => !services.includes(one.service) || one.workingDir !== folder);
  if (isBoot && running.length > 0)
    return asked?.isLocked ? busy : stop(running, `the app's master is ${record.master}`);
  // Nothing is taken away by what was known once.
  if (!isCurrent) return { verdict: 'wait', soon: false, why: 'the records have not been read yet' };
  // A record of the original, whose nodes may hold what they like until the next deploy.
  if (record.commit === undefined) return { verdict: 'settled' };

  const foreign = situation.containers.filter(({ service }) => !services.includes(service));
  // Who takes over has a release of its own: such a record was edited by hand.
  if (foreign.some(({ workingDir }) => workingDir === folder))
    return {
      verdict: 'ask',
      why:
        `Leaving the app unchanged: its record names ${record.master} as the master, ` +
        'but the current release and its data are on this node. If you edited the record manually, ' +
        `set the master back to ${node}, then move the app.`,
    };
  const isLeft = foreign.length > 0 || situation.volumes.length > 0;
  const todo: Work[] = [];
  if (isLeft || (services.length === 0 && hasOldFolders(situation, record, folder))) todo.push('clear');
  // What is left of a whole app goes before.
  if (
    services.length > 0 &&
    !foreign.some(({ oneOff }) => !oneOff) &&
    !isAsRecorded(situation, services, folder)
  )
    todo.push('follow');
  if (needsOf(node, record)?.images === 'all' && !situation.hasRelease) todo.push('fetch');
  const next = todo.find((work) => !later.has(work));
  if (next === undefined) return todo.length === 0 ? { verdict: 'settled' } : hasFailed;
  return asked?.isLocked ? busy : ({ verdict: next } as Decision);
}

/** An operation sees to its own nodes; and it may be just moving the app to this one. */
const busy: Decision = { verdict: 'wait', soon: true, why: 'an operation is running on the app' };

/** Whoever tried it looks again when its time has come. */
const hasFailed: Decision = { verdict: 'wait', soon: false, why: 'waiting to retry after a failure' };

const stop = (containers: readonly Container[], why: string): Decision => {
  return { verdict: 'stop', containers, why };
};

export const masterOf = (app: ViewedApp | undefined): string | undefined =>
  app && 'record' in app ? app.record.master : undefined;

/** Of a release in the deploy folder: what people run from elsewhere is theirs. */
const isRunningOf =
  ({ deployRoot }: Situation) =>
  ({ workingDir, state }: Container): boolean =>
    workingDir.startsWith(`${deployRoot}/`) && state !== 'exited' && state !== 'created';

/** Whether all of an app runs, or, of a task, has done its work since the boot. */
function isUp({ containers, bootedAt }: Situation): boolean {
  const isDone = ({ state, exitCode, restartable, startedAt }: Container) =>
    state === 'exited' && exitCode === 0 && !restartable && startedAt.getTime() > bootedAt;
  const running = containers.filter(({ state }) => state === 'running');
  return running.length > 0 && running.length + containers.filter(isDone).length === containers.length;
}

/** Whether the services are here, of that release; what was run by hand is no part of it. */
function isAsRecorded(
  { containers, isOut, isDue }: Situation,
  services: readonly string[],
  folder: string,
): boolean {
  const own = containers.filter(({ oneOff }) => !oneOff);
  if (isOut || own.some(({ workingDir }) => workingDir !== folder)) return false;
  return services.every((service) =>
    own.some((each) => each.service === service && (!isDue || each.state === 'running')),
  );
}

/**
 * Whether folders of other releases lie beside the one that is recorded, and is all that was run.
 * An operation clears its own, but for one whose journal was lost with Consul's data.
 */
function hasBesides(situation: Situation, { name, record }: RecordedApp): boolean {
  const { deployRoot, isCurrent, containers, folders } = situation;
  const own = deployFolder(deployRoot, name, record);
  if (!isCurrent || record.commit === undefined || folders.length < 2 || !folders.includes(own)) return false;
  return containers.length > 0 && containers.every(({ workingDir }) => workingDir === own);
}

/** A slave's only folder is left alone, whatever release it is of. */
function hasOldFolders({ node, folders }: Situation, { slave }: AppRecord, own: string): boolean {
  if (slave !== node) return folders.length > 0;
  return folders.length > 1 && folders.includes(own);
}
