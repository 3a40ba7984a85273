import { COMPOSE_DIFFERENCES, type DifferenceId } from '../../../../src/app/settings/differences.ts';
import type { GeneratedProject } from './generate.ts';
import type { Facts, Observation } from './observe.ts';
import type { Report } from './run.ts';

/** A fact about a container that has another value under covey. A missing fact is undefined. */
export interface ObservedDifference {
  container: string;
  key: string;
  compose: string | undefined;
  covey: string | undefined;
}

export function compareObservations(compose: Observation, covey: Observation): ObservedDifference[] {
  const keysOf = (...all: (object | undefined)[]) => [
    ...new Set(all.flatMap((each) => Object.keys(each ?? {}))),
  ];
  return keysOf(compose, covey).flatMap((container) =>
    keysOf(compose[container], covey[container])
      .map((key) => ({ container, key, compose: compose[container]?.[key], covey: covey[container]?.[key] }))
      .filter((each) => each.compose !== each.covey),
  );
}

/** An observed difference, with everything that is needed to find its cause. */
interface Case extends ObservedDifference {
  service: string;
  /** The two parts of the key, such as `owner` and `/m/file`. */
  kind: string;
  name: string;
  /** All facts about the container under Compose. */
  facts: Facts;
  project: GeneratedProject;
}

const definitionOf = ({ project }: Case, service: string) => project.compose.services[service] ?? {};

/** Returns the service that a `host` fact is about. */
const targetOf = ({ kind, name, project }: Case): string | undefined =>
  kind === 'host' ? project.hosts.find(({ host }) => host === name)?.service : undefined;

/** Returns the key of a network or volume with this declared name. */
const keyOfResource = ({ project }: Case, section: 'networks' | 'volumes', name: string) =>
  Object.entries(project.compose[section] ?? {}).find(
    ([key, declared]) => name === (declared.name ?? key) || name === `PROJECT_${key}`,
  )?.[0];

const networkOf = (each: Case) =>
  each.kind === 'network' ? keyOfResource(each, 'networks', each.name) : undefined;

/** Whether the fact is about a file that Compose has bind-mounted, alone or with its directory. */
function isInBindMount({ name, facts }: Case): boolean {
  for (let path = name; path !== ''; path = path.slice(0, path.lastIndexOf('/')))
    if (`storage ${path}` in facts) return facts[`storage ${path}`]?.startsWith('bind') ?? false;
  return false;
}

/** Returns the fact's path relative to a mount of the project's directory. */
function pathInProject(each: Case): string | undefined {
  const mounts = [definitionOf(each, each.service).volumes].flat();
  const [, root] = mounts.map((mount) => /^\.:([^:]+)/.exec(`${mount}`)).find(Boolean) ?? [];
  return root && each.name.startsWith(`${root}/`) ? each.name.slice(root.length + 1) : undefined;
}

const isMountFact = ({ kind }: Case): boolean => ['storage', 'mount', 'options'].includes(kind);

/** Whether a mount that Compose also has is writable in only one of the two runs. */
const hasOtherAccess = ({ compose, covey }: Case): boolean =>
  compose !== undefined && /\brw\b/.test(compose) !== /\brw\b/.test(covey ?? '');

const subjectIf = (applies: unknown, ...subjects: (string | undefined)[]): string[] | undefined =>
  applies ? subjects.map((subject) => subject ?? '') : undefined;

/**
 * The observations that each listed difference can cause. A cause returns the subjects that the
 * summary must name, or undefined if it does not apply. Keep the conditions narrow.
 */
const CAUSES: [DifferenceId, (each: Case) => string[] | undefined][] = [
  [
    'project-name',
    ({ key, kind, name, project }) =>
      subjectIf(key === 'project' || (kind === 'host' && name.startsWith(`${project.name}-`))),
  ],
  ['container-name', ({ key, service }) => subjectIf(key === 'Name', service)],
  [
    'container-name',
    (each) => subjectIf(each.name.endsWith('-1') && each.compose === 'unknown', targetOf(each)),
  ],
  // Docker does not resolve the name of a container that uses the network of another one.
  [
    'container-name',
    (each) =>
      subjectIf(
        each.compose === 'unknown' && definitionOf(each, targetOf(each) ?? '').container_name === each.name,
        targetOf(each),
      ),
  ],
  [
    'volume-name',
    (each) => {
      const name = each.kind === 'storage' && /^volume r[ow] (covey-.*)/.exec(each.compose ?? '')?.[1];
      return name ? subjectIf(true, keyOfResource(each, 'volumes', name)) : undefined;
    },
  ],
  ['network-name', (each) => subjectIf(networkOf(each), networkOf(each))],
  ['proxy-network', (each) => subjectIf(networkOf(each), networkOf(each))],
  [
    'bridge-mode',
    ({ key, service }) => subjectIf(/^(network (bridge|PROJECT_default)|resolver)$/.test(key), service),
  ],
  [
    'bridge-mode',
    ({ kind, compose, service }) => subjectIf(kind === 'host' && compose === 'unknown', service),
  ],
  ['bridge-mode', (each) => subjectIf(each.compose === 'unknown', targetOf(each))],
  [
    'own-proxy-network',
    ({ key, service }) => subjectIf(key === 'interfaces' || key.startsWith('network covey-proxy-'), service),
  ],
  ['own-proxy-network', (each) => subjectIf(each.compose === 'unknown', each.service, targetOf(each))],
  ['proxied-requests', ({ key, service }) => subjectIf(key === 'site client', service)],
  [
    'published-port',
    ({ key, service }) =>
      subjectIf(/^(HostConfig\.PortBindings\.|Config\.ExposedPorts\.)/.test(key), service),
  ],
  [
    'data-volume',
    (each) =>
      subjectIf(
        isMountFact(each) &&
          each.kind !== 'options' &&
          !hasOtherAccess(each) &&
          !/^volume r[ow] covey-/.test(each.compose ?? ''),
        `${each.service}:${each.name}`,
      ),
  ],
  // A database file is a copy in a volume at /.covey, and its companion files are mounted next to it.
  [
    'data-volume',
    ({ key: changed, name, compose, service, facts }) => {
      const file = Object.keys(facts)
        .find((key) => /^storage .*\.sqlite$/.test(key))
        ?.slice('storage '.length);
      const isAdded = compose === undefined && /^\/\.covey\/|\.sqlite-(wal|shm)$/.test(name);
      return subjectIf(file && (isAdded || changed === `time ${file}`), `${service}:${file}`);
    },
  ],
  // Docker creates a missing directory for root, and covey for the service's user.
  [
    'data-volume',
    ({ kind, name, covey, facts, service }) => {
      const isOwnersAccess = kind === 'writable' && covey === 'yes' && facts[`mount ${name}`] === 'rw';
      return subjectIf(
        (kind === 'owner' || isOwnersAccess) && facts[`owner ${name}`] === '0:0',
        `${service}:${name}`,
      );
    },
  ],
  [
    'release-files',
    (each) => {
      const { kind, compose, covey } = each;
      const hasLostGroupWrite = kind === 'mode' && compose === '100664' && covey === '100644';
      const isCopied = (kind === 'time' && covey === 'new') || (kind === 'owner' && covey === '0:0');
      return subjectIf(
        compose !== undefined && (isCopied || hasLostGroupWrite) && isInBindMount(each),
        each.service,
      );
    },
  ],
  [
    'covey-files',
    (each) =>
      subjectIf(/^(\.git|covey\.(compose|values)\.yml)$/.test(pathInProject(each) ?? ''), each.service),
  ],
  ['env-file', (each) => subjectIf(each.name.endsWith('.env') && each.covey !== undefined, each.service)],
  // An inline config is mounted instead of copied if an env file is mounted inside a read-only mount.
  [
    'env-file',
    (each) =>
      subjectIf(
        isMountFact(each) &&
          JSON.stringify(definitionOf(each, each.service).configs ?? []).includes(`"${each.name}"`),
        each.service,
      ),
  ],
  [
    'secret-file',
    (each) =>
      subjectIf(
        (isMountFact(each) || each.kind === 'writable') && each.name.startsWith('/run/secrets/'),
        each.service,
      ),
  ],
  ['node-variable', ({ key }) => subjectIf(/^env \w+_node$/.test(key), 'PWD')],
  [
    'log-rotation',
    (each) =>
      subjectIf(
        each.key.startsWith('HostConfig.LogConfig.Config.max-') && !definitionOf(each, each.service).logging,
      ),
  ],
  ['volume-options', ({ kind, service }) => subjectIf(kind === 'options', service)],
];

/** The labels and the image name that only Docker's API shows (`docker-api`). No service has its socket. */
const API_ONLY =
  /^Config\.(Image|Labels\.(covey\.(image|scale|pre-stop|depends-on)|com\.docker\.compose\.(config-hash|image|depends_on|project\.\w+)))$/;

/** Whether the difference is on the list, but has no effect on this service, so that the summary omits it. */
function hasNoEffect(each: Case): boolean {
  const isVolumeOption = each.kind === 'options' && each.covey === 'nosuid,nodev';
  // Only Docker's API shows whether covey or Docker has selected an address that the project leaves open.
  const isAssignedAddress =
    each.kind === 'network' && each.compose === 'joined ' && /^joined \d/.test(each.covey ?? '');
  return (
    API_ONLY.test(each.key) ||
    isAssignedAddress ||
    (isVolumeOption && !definitionOf(each, each.service).privileged)
  );
}

function isReported(
  id: DifferenceId,
  subjects: readonly string[],
  { summary, warningDetails }: Report,
): boolean {
  const namesAll = (named: readonly string[]) => subjects.every((subject) => named.includes(subject));
  const place = COMPOSE_DIFFERENCES[id];
  if (place === 'differences')
    return summary.differences.some((each) => each.id === id && namesAll(each.subjects));
  if (place === 'ports') return namesAll(summary.ports.map(({ service }) => service));
  if (place === 'data')
    return summary.paths.some(
      ({ mounts, protection }) => ['replicated', 'code'].includes(protection) && namesAll(mounts),
    );
  return warningDetails.some(({ reason, subject }) => reason === place && namesAll([subject]));
}

/** Returns the observed differences that are not on covey's list, or that the report does not name. */
export function unreportedDifferences(
  project: GeneratedProject,
  observed: { compose: Observation; covey: Observation },
  report: Report,
): ObservedDifference[] {
  return compareObservations(observed.compose, observed.covey).filter((difference) => {
    const { container, key } = difference;
    const [, kind = '', name = ''] = /^(\S+) ?(.*)$/.exec(key) ?? [];
    const facts = observed.compose[container] ?? {};
    const each = { ...difference, service: container.replace(/\/.*/, ''), kind, name, facts, project };
    const isExplained = ([id, cause]: (typeof CAUSES)[number]) => {
      const subjects = cause(each);
      return subjects !== undefined && isReported(id, subjects, report);
    };
    return !hasNoEffect(each) && !CAUSES.some(isExplained);
  });
}
