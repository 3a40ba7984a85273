import { CLUSTER_NETWORK } from '../../access/people.ts';
import { DEFAULT_PROXY_RANGE } from '../../lib/node-ports.ts';
import { SUBSTITUTE_CLIENT_ADDRESS } from '../../render/haproxy/published-ports.ts';
import { dependencyEntriesOf } from '../changes/model-changes.ts';
import type { FileSource, ProjectModel, ProjectService } from '../compose/model.ts';
import { isDockerSocket } from '../definition/advice.ts';
import { unescapeText } from '../definition/model-text.ts';
import { isOnClusterNetwork, isOnProxyNetwork } from '../proxy-networks.ts';
import type { SettingsContext } from './context.ts';
import { runsOnSeveralNodes } from './data/draft.ts';
import { subpathOf } from './data/mount-paths.ts';
import { codeVolumesOf } from './data/whole-mounts.ts';
import { differenceFor } from './differences.ts';
import { startedServices } from './routes/services.ts';
import type { AppSummary, SummaryDifference } from './summary.ts';

/** A project before and after its settings were applied. */
interface ChangedProject {
  source: ProjectModel;
  model: ProjectModel;
  paths: AppSummary['paths'];
  sites: AppSummary['sites'];
  ports: AppSummary['ports'];
  context: SettingsContext;
}

/**
 * Returns the differences from `docker compose up` that follow from the model: the changes that the
 * settings have made, and those that pinning and the deploy will make.
 */
export function findModelDifferences(project: ChangedProject): SummaryDifference[] {
  return [nameDifferences, networkDifferences, fileDifferences, runtimeDifferences].flatMap((find) =>
    find(project),
  );
}

/** Returns the started services that satisfy a condition on their final and their declared form. */
const servicesWhere = (
  { source, model }: ChangedProject,
  applies: (service: ProjectService, declared: ProjectService) => unknown,
): string[] =>
  startedServices(model).flatMap(([name, service]) =>
    applies(service, source.services[name] ?? {}) ? [name] : [],
  );

/** Returns the keys of the networks or volumes that have lost their declared name. */
const renamedKeys = ({ source, model }: ChangedProject, section: 'networks' | 'volumes'): string[] =>
  Object.entries(source[section] ?? {}).flatMap(([key, declared]) =>
    declared?.name && model[section]?.[key]?.name !== declared.name ? [key] : [],
  );

function nameDifferences(project: ChangedProject): SummaryDifference[] {
  const { source, context } = project;
  const networks = renamedKeys(project, 'networks');
  const isExternal = (key: string) => source.networks?.[key]?.external;
  return [
    ...differenceFor(
      'container-name',
      servicesWhere(project, (now, { container_name: name }) => name && now.container_name !== name),
      (list) => `The \`container_name\` of ${list} is only a host name.`,
      `For \`docker\` commands, get the real name from \`covey app show ${context.app}\`.`,
    ),
    ...differenceFor(
      'volume-name',
      // Only a setting replaces an external volume.
      renamedKeys(project, 'volumes').filter((key) => !source.volumes?.[key]?.external),
      (list) => `The \`name\` of volume ${list} is ignored.`,
      'To use an existing or shared volume, mark it `external`.',
    ),
    ...differenceFor(
      'network-name',
      networks.filter((key) => !isExternal(key)),
      (list) => `The \`name\` of network ${list} is ignored, so other apps cannot join it.`,
      'To share it, create it on the nodes and mark it `external`.',
    ),
    ...differenceFor(
      'proxy-network',
      networks.filter(isExternal),
      (list) => `Network ${list} seems to be for a reverse proxy, and becomes private to the app.`,
      'To share it with other apps, give it another name.',
    ),
  ];
}

function networkDifferences(project: ChangedProject): SummaryDifference[] {
  const { source, model, sites, ports } = project;
  const hasJoined = (now: ProjectService, declared: ProjectService) =>
    isOnClusterNetwork(model, now) && !isOnClusterNetwork(source, declared);
  const isInternal = ({ networks }: ProjectService) =>
    networks && Object.keys(networks).every((key) => source.networks?.[key]?.internal);
  const isOnBridge = ({ network_mode: mode }: ProjectService) => mode === 'bridge' || mode === 'default';
  return [
    ...differenceFor(
      'bridge-mode',
      servicesWhere(project, (now, declared) => isOnBridge(declared) && !isOnBridge(now)),
      (list) => `The app's default network replaces Docker's bridge for ${list}.`,
      'To reach a service of another app, use `covey app link APP TARGET PORT`.',
    ),
    ...differenceFor(
      'own-proxy-network',
      servicesWhere(project, (now) => isOnProxyNetwork(model, now) && !isOnClusterNetwork(model, now)),
      (list) => `covey's proxy reaches ${list} on an added network, which no other app can reach.`,
      `If the app lists its trusted proxies, include ${DEFAULT_PROXY_RANGE}.`,
    ),
    ...differenceFor(
      'shared-network',
      servicesWhere(project, hasJoined),
      (list) => `Other apps on the node can reach all ports of ${list}, through ${CLUSTER_NETWORK}.`,
      'Deploy the app again once all nodes are upgraded.',
    ),
    ...differenceFor(
      'internal-network',
      servicesWhere(project, (now, declared) => hasJoined(now, declared) && isInternal(declared)),
      (list) => `Despite \`internal\`, ${list} can reach the internet through ${CLUSTER_NETWORK}.`,
      'Deploy the app again once all nodes are upgraded.',
    ),
    ...differenceFor(
      'proxied-requests',
      sites.map(({ service }) => service),
      (list) => `Requests reach ${list} through covey's proxy.`,
      'Read the client from X-Forwarded-For and X-Forwarded-Proto.',
    ),
    ...differenceFor(
      'client-address',
      // Docker itself opens the ports of a service that runs on every node.
      ports.flatMap(({ service, reach }) =>
        reach === 'every-node' && !runsOnSeveralNodes(model.services[service] ?? {}) ? [service] : [],
      ),
      (list) =>
        `The open ports of ${list} see IPv6 clients, containers and the nodes as ${SUBSTITUTE_CLIENT_ADDRESS}.`,
      'Do not trust that address. Other clients keep their own.',
    ),
  ];
}

/** Returns the declarations of the secrets or configs that a service uses. */
function usedFileSources(
  model: ProjectModel,
  service: ProjectService,
  section: 'secrets' | 'configs',
): FileSource[] {
  return (service[section] ?? []).map(({ source }) => model[section]?.[source] ?? {});
}

/** Returns the paths on the node that a service mounts, including its secrets and configs. */
export const mountedPathsOf = (model: ProjectModel, service: ProjectService): string[] =>
  [
    ...(service.volumes ?? []).map(({ type, source }) => (type === 'bind' ? source : undefined)),
    ...usedFileSources(model, service, 'secrets').map(({ file }) => file),
    ...usedFileSources(model, service, 'configs').map(({ file }) => file),
  ].flatMap((path) => (path ? [unescapeText(path)] : []));

/** Directories that contain a system's programs, or the file systems of other containers. */
const SYSTEM_TARGET =
  /^\/(usr(\/local)?\/?$|(usr\/(local\/)?)?s?bin\b|nix\b|var\/lib\/(docker|container|lxc))/;

/** Whether a service is likely to need setuid programs or device files in a replicated volume. */
function needsSpecialFiles({ model, context }: ChangedProject, service: ProjectService): boolean {
  const isPrivileged = service.privileged || /\b(ALL|(CAP_)?(SYS_ADMIN|MKNOD))\b/i.test(`${service.cap_add}`);
  return (service.volumes ?? []).some(
    ({ source, target }) =>
      model.volumes?.[source ?? '']?.driver === context.driver &&
      (isPrivileged || SYSTEM_TARGET.test(`${target}`)),
  );
}

function fileDifferences(project: ChangedProject): SummaryDifference[] {
  const { source, model, context } = project;
  // The others are in volumes, which the summary lists under the data.
  const mountedPaths = (now: ProjectService, declared: ProjectService) =>
    mountedPathsOf(source, declared).filter((path) => mountedPathsOf(model, now).includes(path));
  const isInSource = (path: string) => path === context.root || subpathOf(context.root, path) !== undefined;
  const isFromGit = context.settings.source?.kind === 'git';
  const isRootInVolume = codeVolumesOf(project.paths).some(({ source }) => source === '.');
  const writesToSource = ({ volumes }: ProjectService) =>
    volumes?.some(
      (mount) => mount.type === 'bind' && !mount.read_only && isInSource(unescapeText(mount.source ?? '')),
    );
  return [
    ...differenceFor(
      'release-files',
      servicesWhere(project, (now, declared) => mountedPaths(now, declared).some(isInSource)),
      (list) => `The project files in ${list} are copies: their times, owners and modes may differ.`,
      'Deploy again after you edit them.',
    ),
    ...differenceFor(
      'git-owner',
      servicesWhere(project, (service) => isFromGit && writesToSource(service)),
      (list) => `Files from git belong to root, so only root can write to the mounted ones in ${list}.`,
      'Pass each path that another user writes to `--data`.',
    ),
    ...differenceFor(
      'covey-files',
      servicesWhere(project, (now, declared) => mountedPaths(now, declared).includes(context.root)),
      (list) =>
        isRootInVolume
          ? `The project directory in ${list} does not have your \`.git\`.`
          : `The project directory in ${list} also has covey.compose.yml, and not your \`.git\`.`,
      'If it is served, mount a subdirectory instead.',
    ),
    ...differenceFor(
      'volume-options',
      servicesWhere(project, (service) => needsSpecialFiles(project, service)),
      (list) => `Setuid programs and device files do not work in the replicated volumes of ${list}.`,
      'Put them in the image.',
    ),
    ...differenceFor(
      'secret-file',
      servicesWhere(project, (service) =>
        usedFileSources(model, service, 'secrets').some(({ environment }) => environment),
      ),
      (list) => `Secrets from variables are read-only in ${list}.`,
      'Set their `uid` and `mode` in the compose file instead of changing them.',
    ),
  ];
}

function runtimeDifferences(project: ChangedProject): SummaryDifference[] {
  const { model, context } = project;
  const started = startedServices(model).map(([, service]) => service);
  const forProject = (applies: boolean, difference: Omit<SummaryDifference, 'subjects'>) =>
    applies ? [{ ...difference, subjects: [] }] : [];
  const tasks = started
    .flatMap(dependencyEntriesOf)
    .flatMap(({ service, condition }) => (condition === 'service_completed_successfully' ? [service] : []));
  return [
    ...differenceFor(
      'finished-task',
      [...new Set(tasks)],
      (list) => `A deploy runs ${list} again only if that task or a service that it depends on has changed.`,
      'To run all tasks, use `covey up --force-recreate`.',
    ),
    ...differenceFor(
      'stop-hook',
      servicesWhere(project, ({ pre_stop: hooks }) => Array.isArray(hooks) && hooks.length > 0),
      (list) => `covey stops ${list} even if \`pre_stop\` fails or takes over 5 minutes.`,
      'For more time, raise `stop_grace_period`.',
    ),
    ...forProject(context.owner === undefined && started.some(({ logging }) => !logging), {
      id: 'log-rotation',
      message: 'Logs are rotated, by default at 30 MB per container.',
      fix: 'To retain more, set `logging`.',
    }),
    ...differenceFor(
      'docker-api',
      servicesWhere(project, ({ volumes }) => volumes?.some(({ source }) => isDockerSocket(source))),
      (list) => `Docker's API shows ${list} pinned image names, and covey's labels and links.`,
      `Update images with \`covey app update ${context.app}\`.`,
    ),
    ...forProject(context.owner !== undefined, {
      id: 'tenant-limits',
      message:
        "A tenant's services have limits, rotated logs, fewer capabilities and read-only project files.",
      fix: 'Set `cpus` and `mem_limit`, and write only to volumes.',
    }),
  ];
}
