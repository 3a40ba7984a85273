import { basename } from 'node:path';
import { externalVolumes, volumesNamed } from '../../app/claims.ts';
import { furtherNodes, ownVolumesOn } from '../../app/definition/balanced.ts';
import { siteHosts, upstreamsOf } from '../../app/definition/sites.ts';
import { type AppRecord, deployFolder } from '../../app/record.ts';
import { idsOf, keptAfter } from '../../app/releases.ts';
import type { Known } from '../actions/health.ts';
import type { Survey } from '../actions/survey.ts';
import { registerAction, type Steps } from '../plan.ts';
import type { DeployInput } from './deploy-input.ts';

interface ScriptInside {
  script: string;
  args: string[];
}

/** A node gets the commit from the master, which has it: it need not reach the repository. */
export function addFetch(
  steps: Steps,
  { identity, folder, record, release }: DeployInput,
  node: string,
): void {
  const { project, repoUrl: repo, branch } = identity;
  const { master: from, trial } = record;
  const { commit } = release;
  const hosts = trial?.hosts;
  const fetch = { kind: 'fetch', folder, project, repo, branch, commit, from, hosts } as const;
  steps.add(node, `fetch commit ${short(commit)} from ${from}`, fetch);
}

/** No app waits for a slave that is away: it does not need it to run. */
export function addSlave(steps: Steps, input: DeployInput): void {
  const { slave } = input.record;
  if (slave !== null && input.live.includes(slave)) addFetch(steps, input, slave);
}

/** The certificates are there before anybody comes: none has to be issued anew. */
export function addCertificates(
  steps: Steps,
  { identity, record }: DeployInput,
  { node, from }: { node: string; from: string },
): void {
  const hosts = siteHosts(identity.name, record);
  if (hosts.length > 0)
    steps.add(node, `copy the TLS certificates from ${from}`, { kind: 'certificates', node: from, hosts });
}

/** What a node does that is to have the images of the master's release. */
export function titleOfTaking({ record, insecure }: Pick<DeployInput, 'record' | 'insecure'>): string {
  return insecure ? 'build the images' : `copy the images from ${record.master}`;
}

/** A node gets the images that the step `from` has made or taken on the master. */
export function addImages(
  steps: Steps,
  input: DeployInput,
  node: string,
  about: { from: string; images?: Record<string, string>; services?: string[] },
  which?: string,
): string {
  const { folder, identity, record } = input;
  const here = { folder, project: identity.project, giver: record.master, ...sealOf(record) };
  const build = { kind: 'build', ...here, images: {}, reuse: {}, ...about } as const;
  return steps.add(node, titleOfTaking(input), build, which);
}

/** A node that is to have containers of a tenant's app gets ready for them, or refuses them. */
export function addAdmit(steps: Steps, { record, data, target }: DeployInput, node: string): void {
  const { owner: tenant } = record;
  if (!tenant) return;
  const grows = data.from === 'volumes' && target === undefined;
  steps.add(node, `prepare the node for tenant ${tenant}`, { kind: 'admit', tenant, grows });
}

/** For the step `build`: whose app is sealed, and where its members are that decide by majority. */
export function sealOf({ owner, balanced }: Pick<AppRecord, 'owner' | 'balanced'>) {
  const { quorum: services, nodes = [] } = balanced ?? {};
  return { ...(owner && { owner }), ...(services && { members: { services, nodes } }) };
}

/** The slave has the images early: when it takes over, master and registry may be gone. */
export function addReadiness(steps: Steps, input: DeployInput, built: string): void {
  const { slave } = input.record;
  if (slave === null || !input.live.includes(slave)) return;
  const ready = addImages(steps, input, slave, { from: built }, 'ready');
  addPruneOn(steps, input, slave, { from: [built, ready], which: 'ready' });
}

/** Starts a release whose predecessor is stopped. */
export function addStart(
  steps: Steps,
  { identity, folder, record, existing }: DeployInput,
  /** `known`: what of it ran before. `script`: for a container of it, in front of the judgement. */
  { newVolumes, known, script }: { newVolumes: string[]; known: Known; script: ScriptInside | undefined },
): void {
  const { name, project } = identity;
  const { master } = record;
  const registered = existing?.record.master === master ? existing.record : undefined;
  const inherits = registered !== undefined && { inherits: true };
  steps.add(master, 'start the containers', { kind: 'start', folder, project, newVolumes, ...inherits });
  if (script) steps.add(master, `run ${script.script}`, { kind: 'inside', folder, project, ...script });
  const sites = upstreamsOf(record);
  steps.add(master, 'wait until the containers are healthy', {
    kind: 'health',
    folder,
    project,
    sites,
    known,
  });
  steps.add(master, 'register the Consul health checks', registerAction(name, record, registered));
}

/** After the commit each node that had a role keeps what its role now needs. */
export function addClear(steps: Steps, input: DeployInput, old: AppRecord): void {
  const { record, live } = input;
  const had = [...new Set([record.master, old.master, ...(old.slave ? [old.slave] : [])])];
  for (const node of had.filter((each) => live.includes(each))) {
    const stays = [record.master, record.slave, ...furtherNodes(record)].includes(node);
    const wasMaster = node === old.master && node !== record.master;
    // What a node has live, and may no longer have: a slave has snapshots only.
    const everything = wasMaster || !stays;
    const volumes = everything ? old.volumes : goneVolumes(record, old);
    addClearOn(steps, input, node, { stays, everything, volumes, isOut: !stays });
  }
}

/** `stays`: it keeps folders that are needed. `isOut`: nothing of the app runs there any more. */
export function addClearOn(
  steps: Steps,
  input: DeployInput,
  node: string,
  about: { stays: boolean; everything: boolean; volumes: string[]; isOut: boolean },
): void {
  const { identity, folder, existing, record } = input;
  const staying = ownVolumesOn(node, record);
  const spared = [...(input.spared ?? []), ...externalVolumes(existing?.record, record), ...staying];
  const { name, project } = identity;
  const { stays, everything, volumes, isOut } = about;
  steps.add(node, isOut ? 'remove the app from this node' : 'clean up the previous release', {
    kind: 'clear',
    folder: stays ? folder : '',
    project,
    name,
    everything,
    volumes,
    leftTo: '',
    past: stays && existing ? pastAfter(input, existing.record) : [],
    ...(spared.length > 0 && { spared }),
    ...(everything && { copies: true }),
  });
}

/** The folders of `pastFolders` once the release of a plan has come. */
function pastAfter({ identity, releases, release }: DeployInput, old: AppRecord): string[] {
  const records = [...keptAfter(releases).map(({ record }) => record), old];
  return pastFolders(identity.name, records, release.commit);
}

/**
 * The names of the folders of releases that one may go back to without git. Of one commit the
 * newest is enough, and of the present one there is a folder.
 */
export function pastFolders(
  name: string,
  records: readonly AppRecord[],
  present: string | undefined,
): string[] {
  const folders = new Map<string, string>();
  for (const record of records)
    if (record.commit && record.commit !== present)
      folders.set(record.commit, basename(deployFolder('/', name, record)));
  return [...folders.values()];
}

/** Those that the new release no longer uses, not even as `external` or not replicated. */
export function goneVolumes(record: AppRecord, old: AppRecord): string[] {
  const used = volumesNamed(record);
  return old.volumes.filter((volume) => !used.includes(volume));
}

/** Images lose the names that keep them, wherever they are, once nobody can go back to them. */
export function addPrune(steps: Steps, input: DeployInput, built: string): void {
  const { existing, record, releases, further, live } = input;
  const before = existing?.record.slave;
  const nodes = new Set([
    ...releases.map(({ images }) => images.node),
    record.master,
    ...Object.keys(further),
    ...(before && before !== record.slave ? [before] : []),
  ]);
  const staying = [record.master, record.slave, ...furtherNodes(record)];
  for (const node of [...nodes].filter((each) => live.includes(each)))
    addPruneOn(steps, input, node, staying.includes(node) ? { from: [built] } : { isOut: true });
}

function addPruneOn(
  steps: Steps,
  { identity, releases, survey }: DeployInput,
  node: string,
  { from, isOut = false, which }: { from?: string[]; isOut?: boolean; which?: string },
): void {
  // A new app has none.
  if (releases.length === 0) return;
  // A rollback takes them from where the release ran, not from others without a part.
  const past = keptAfter(releases).filter(({ images }) => !isOut || images.node === node);
  const now = isOut ? [] : [...Object.values(survey.images), ...Object.values(runningOn(survey))];
  const keep = [...new Set([...past.flatMap(({ images }) => idsOf(images)), ...now])];
  const needed = { keep, ...(from && { from }), ...(isOut && { everything: true }) };
  const prune = { kind: 'prune', project: identity.project, ...needed } as const;
  steps.add(node, 'remove unused images', prune, which);
}

export function short(commit: string): string {
  return commit.slice(0, 10);
}

/** What runs on a node, with the images that it has; `except` these services. */
export function runningOn(
  { containers }: Pick<Survey, 'containers'>,
  except: readonly string[] = [],
): Record<string, string> {
  return Object.fromEntries(
    containers.flatMap(({ service, imageId }) =>
      imageId === undefined || except.includes(service) ? [] : [[service, imageId]],
    ),
  );
}

/**
 * The services of a release that are known to run, since the very same ran before, on the same
 * data: all of them where the commit stays, else those that compose makes as before where the app
 * stays. They are known by their image, since a tag may name another one by now; of the same commit
 * what is built counts with any: built once more it has another id. Beside a volume that begins
 * empty no commit is the same. Nothing is known of what goes back to an earlier release, or to
 * earlier data.
 */
export function knownOf(input: DeployInput, newVolumes: readonly string[]): Known {
  const { existing, record, release, survey, oldSurvey = survey, data, target } = input;
  if (!existing || target || data.from !== 'volumes') return {};
  const { commit, master } = existing.record;
  const isSame = commit === release.commit && newVolumes.length === 0;
  // What it is built upon may be another one after an update.
  const isRebuilt = isSame && !input.newest;
  const unchanged = master === record.master ? release.unchanged : [];
  const known = Object.entries(runningOn(oldSurvey))
    .filter(([service]) => isSame || unchanged.includes(service))
    .map(([service, image]) => [service, isRebuilt && release.built.includes(service) ? null : image]);
  return Object.fromEntries(known);
}
