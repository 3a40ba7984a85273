import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { MAX_EXTRA_HOLD_S } from '../../app/hold.ts';
import { appModelOf } from '../../app/model.ts';
import type { AppRecord } from '../../app/record.ts';
import { isAppStopped, onlyRunningField } from '../../app/stopped.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { proxiesDirectly, usesClientAuth } from '../../render/caddyfile/site-traits.ts';
import { hasOwnPorts } from '../../render/haproxy/sections.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { PlanBuilder, Step } from '../plan.ts';
import type { DeployBase } from './deploy-input.ts';

/** An app that is about to be stopped. */
interface Cutover {
  project: string;
  /** The records of the running and the next release. They are the same if the release stays. */
  old: AppRecord;
  next: AppRecord;
  /** The surveys of the current and the next master. */
  survey: NodeSurvey;
  nextSurvey: NodeSurvey;
  inMaintenance: boolean;
}

/**
 * Adds the steps that hold new requests and drain in-flight ones before the stop, if the app serves
 * requests both before and after it. Earlier steps must have prepared the next master to accept
 * them.
 */
export function addHold(steps: PlanBuilder, cutover: Cutover): void {
  const { project, old, next } = cutover;
  if (!canHold(cutover)) {
    // A stopped app gets its hold when it starts.
    if (addsLinks(old, next) && old.master === next.master && !isAppStopped(old))
      addStartupHold(steps, { ...cutover, record: next, existing: { record: old } });
    return;
  }
  const { master: from } = old;
  const { master: to } = next;
  const longer = Math.min(MAX_EXTRA_HOLD_S, Math.ceil(cutover.survey.slowStop ?? 0));
  const sites = upstreamsOf(old);
  const hold = {
    kind: 'hold',
    to,
    ...(longer > 0 && { longer }),
    ...(appModelOf(old).managesTraffic && { running: { project, sites } }),
    ...((needsNextSites(cutover) || addsLinks(old, next)) && { next: JSON.stringify(next) }),
  } as const;
  const { linked } = cutover.survey;
  if (linked)
    steps.add(from, 'wait for the requests of linked apps', { kind: 'pause-clients', name: linked.name });
  steps.add(from, `hold new requests${from === to ? '' : ` on ${to}`}`, hold);
  steps.add(from, 'wait for in-flight requests', {
    kind: 'drain',
    project,
    sites,
    ...onlyRunningField(old),
    ...(appModelOf(old).managesTraffic && { hasSettings: true }),
    ...(old.volumes.length > 0 && { flush: true }),
    ...(!old.protection?.length && !old.trial && proxiesDirectly(old) && { direct: true }),
  });
}

/**
 * Adds a hold before the start of an app that is new, is stopped or has lost its master. Its services
 * can then call each other's sites, while all other clients wait for the commit. Only the master of
 * `record`, which is about to be committed, takes part.
 */
export function addStartupHold(
  steps: PlanBuilder,
  input: Pick<DeployBase, 'record' | 'survey' | 'inMaintenance'> & {
    existing: { record: AppRecord } | undefined;
  },
): void {
  const { existing, record, survey, inMaintenance } = input;
  const hasNewLinks = addsLinks(existing?.record, record);
  if (existing?.record.balanced || !survey.holds || inMaintenance) return;
  if (!mayCallOwnSites(record) && !hasNewLinks) return;
  const { master } = record;
  steps.add(master, 'hold new requests', {
    kind: 'hold',
    to: master,
    next: JSON.stringify(record),
    isDown: true,
    ...(hasNewLinks && { hasNewLinks }),
  });
}

/** The nodes learn new links from the app's hold, as they learn its sites. The app may need them in order to start. */
export const addsLinks = (old: AppRecord | undefined, next: AppRecord): boolean =>
  (next.links ?? []).some(({ id }) => !old?.links?.some((each) => each.id === id)) &&
  !next.balanced &&
  !isAppStopped(next);

const mayCallOwnSites = (record: AppRecord): boolean =>
  appModelOf(record).managesTraffic &&
  record.domains.length > 0 &&
  Object.keys(record.ct).length > 1 &&
  !record.balanced &&
  !isAppStopped(record);

/** Whether the next sites differ, and can replace the old ones without dropping a held client. */
const needsNextSites = ({ old, next }: Cutover): boolean =>
  mayCallOwnSites(next) &&
  !old.balanced &&
  old.caddyfile !== next.caddyfile &&
  old.domains.every((domain) => next.domains.includes(domain));

/** Warns if the plan stops containers that have a long `stop_grace_period`. */
export function slowStopWarnings(steps: readonly Step[], { slowStop = 0 }: NodeSurvey): Problem[] {
  const stops = ({ action }: Step) =>
    action.kind === 'stop' ? action.partial?.services.length !== 0 : action.kind === 'restart';
  if (slowStop === 0 || !steps.some(stops)) return [];
  const message = `The app's containers may take up to ${slowStop + 10} s to stop, because of their \`stop_grace_period\`. No request is served during that time.`;
  if (slowStop <= MAX_EXTRA_HOLD_S) return [createWarning('slow-stop', { message })];
  return [
    createWarning('slow-stop', {
      message: `${message} Requests that are held for ${MAX_EXTRA_HOLD_S} s longer than \`cutover.hold\` get the maintenance page.`,
      fix: `To avoid that, set \`stop_grace_period\` to at most ${MAX_EXTRA_HOLD_S + 10}s.`,
    }),
  ];
}

/** Warns if a site requires client certificates, which a proxy cannot forward to another one. */
export function clientCertificateWarnings(
  steps: readonly Step[],
  { old, next }: { old: AppRecord; next: AppRecord },
): Problem[] {
  const isSame = old.master === next.master && old.caddyfile === next.caddyfile;
  if (isSame || !steps.some(({ action }) => action.kind === 'hold')) return [];
  if (![old, next].some(usesClientAuth)) return [];
  const clients =
    old.master === next.master
      ? 'that connects while the app is stopped'
      : `that is connected to ${old.master}`;
  const message = `The app's site requests client certificates, which cannot be forwarded. A client with a certificate ${clients} gets status 421 once and must reconnect. Browsers do that automatically.`;
  return [createWarning('client-certificates', { message })];
}

function canHold({ old, next, survey, nextSurvey, inMaintenance }: Cutover): boolean {
  const hasSite = ({ caddyfile }: AppRecord) => caddyfile.trim() !== '';
  // If only one of the two releases has a site, its clients would wait in vain.
  const isServed =
    hasSite(old) === hasSite(next) &&
    (hasSite(old) || survey.linked !== undefined || [old, next].every(({ haproxy }) => hasOwnPorts(haproxy)));
  const showsMaintenancePage = inMaintenance || isAppStopped(old);
  return isServed && survey.running && !showsMaintenancePage && survey.holds && nextSurvey.holds;
}

/**
 * Warns of other containers on the node that can write to a volume that the plan replaces, or that
 * an undo would restore.
 */
export function volumeInUseWarnings(
  steps: readonly Step[],
  { others = [] }: Pick<NodeSurvey, 'others'>,
): Problem[] {
  const snapshotted = new Set(
    steps.flatMap(({ action }) => (action.kind === 'snapshot' && !action.kept?.direct ? action.volumes : [])),
  );
  const replaced = new Set(
    steps.flatMap(({ action }) =>
      action.kind === 'restore' || action.kind === 'adopt' ? action.present : [],
    ),
  );
  return others.flatMap(({ kind, value, writer }) => {
    if (kind !== 'volume' || writer === undefined || !(snapshotted.has(value) || replaced.has(value)))
      return [];
    const effect = replaced.has(value)
      ? 'The volume cannot be replaced while it runs, so the operation will fail and be undone.'
      : 'If the operation fails, the undo waits for this container to exit, and the app is down until then.';
    return createWarning('volume-in-use', {
      volume: value,
      subject: writer,
      message: `Container ${writer} does not belong to the app and can write to volume ${value}. ${effect}`,
      fix: `Wait for the container to exit, or run \`docker stop ${writer}\`.`,
    });
  });
}
