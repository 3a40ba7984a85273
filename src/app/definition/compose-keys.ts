import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { COMPOSE_KEYS, hasKeyTrait, type KeyPath, keyUsesAt, NODE_COMPOSE } from '../compose/keys.ts';
import type { ProjectModel } from '../compose/model.ts';

/**
 * Applies the table of Compose keys for every app: which keys the nodes honour, and which they refuse.
 * `covey check` does the same with the model of whichever compose is installed locally.
 */

const PATHS = Object.keys(COMPOSE_KEYS) as KeyPath[];

/** All rows of the table, each with the full path of its key. */
const ROWS = PATHS.flatMap((parent) =>
  keyUsesAt(parent).map(([key, use]) => ({ ...use, key, path: parent === '' ? key : `${parent}.${key}` })),
);

/** The image of a mount of type `image` would be neither pinned nor copied to other nodes. */
const MOUNT_TYPES = ['bind', 'volume', 'tmpfs'];

interface Match {
  /** For example `service web: `; empty at the top level. */
  owner: string;
  /** The keys below the owner, without those that `*` matched. */
  keys: string[];
  value: unknown;
}

const entriesOf = (value: unknown) => (typeof value === 'object' ? Object.entries(value ?? {}) : []);

/** Returns the values at a path such as `services.*.build`. */
function select(config: ProjectModel, path: string): Match[] {
  const parts = path === '' ? [] : path.split('.');
  return parts.reduce<Match[]>(
    (matches, part, depth) =>
      matches.flatMap(({ owner, keys, value }) =>
        entriesOf(value)
          .filter(([key]) => part === '*' || key === part)
          .map(([key, item]) => ({
            owner: depth === 1 ? `${parts[0]?.slice(0, -1)} ${key}: ` : owner,
            keys: depth > 1 && part !== '*' ? [...keys, key] : keys,
            value: item,
          })),
      ),
    [{ owner: '', keys: [], value: config }],
  );
}

const nameOf = ({ owner, keys }: Match, ...more: string[]) => `${owner}\`${[...keys, ...more].join('.')}\``;

const isSet = (value: unknown) => (typeof value === 'object' ? entriesOf(value).length > 0 : Boolean(value));

/** Returns one problem for each key of the model that the nodes would not honour. */
export function keyProblems(config: ProjectModel): string[] {
  const unknown = PATHS.flatMap((path) => {
    const accepted = Object.keys(COMPOSE_KEYS[path]);
    return select(config, path).flatMap((match) =>
      entriesOf(match.value)
        .filter(([key, value]) => !accepted.includes(key) && !key.startsWith('x-') && isSet(value))
        .map(
          ([key]) =>
            `${nameOf(match, key)} is unknown to Docker Compose ${NODE_COMPOSE}, which the nodes run`,
        ),
    );
  });
  const refused = ROWS.filter(({ unsupported }) => unsupported).flatMap(({ path, unsupported: advice }) =>
    select(config, path)
      .filter(({ value }) => isSet(value))
      .map((match) => `${nameOf(match)} is not supported: ${advice}`),
  );
  const mounts = select(config, 'services.*.volumes.*.type')
    .filter(({ value }) => !MOUNT_TYPES.includes(String(value)))
    .map(
      ({ owner, value }) =>
        `${owner}a mount of type ${value} is not supported: use a volume, or \`COPY --from\` in a Dockerfile`,
    );
  // Compose accepts any text, and Docker rejects it only when it creates the container.
  const policies = select(config, 'services.*.restart')
    .filter(
      ({ value }) => isSet(value) && !/^(no|always|unless-stopped|on-failure(:\d+)?)$/.test(String(value)),
    )
    .map((match) => `${nameOf(match)} must be no, always, unless-stopped or on-failure`);
  return [...new Set([...unknown, ...refused, ...mounts, ...policies])];
}

/** Returns one warning for each service with keys that `docker compose up` ignores. */
export function swarmKeyWarnings(config: ProjectModel): Problem[] {
  return select(config, 'services.*.deploy').flatMap(({ owner, value: deploy }) => {
    const keys = entriesOf(deploy)
      .filter(
        ([key, value]) =>
          hasKeyTrait('services.*.deploy', key, 'swarm-only') && isSet(value) && value !== 'replicated',
      )
      .map(([key]) => `deploy.${key}`);
    if (keys.length === 0) return [];
    const verb = keys.length === 1 ? 'takes' : 'take';
    const service = owner.replace(/: $/, '');
    return createWarning('key-ignored', {
      subject: `${owner}${keys.join(', ')}`,
      message: `In ${service}, ${keys.map((key) => `\`${key}\``).join(', ')} only ${verb} effect in Docker Swarm.`,
      fix: 'Use the labels `covey.nodes` and `covey.beside` instead.',
    });
  });
}

/** Returns the keys that need a recent engine. `api` is the minor version: 45 means API 1.45. */
export function engineRequirements(config: ProjectModel): { api: number; message: string }[] {
  return ROWS.flatMap(({ path, engine }) => {
    if (engine === undefined) return [];
    const { version, api, values } = engine;
    const names = select(config, path)
      .filter(({ value }) => values?.includes(value) ?? isSet(value))
      .map((match) => nameOf(match));
    return [...new Set(names)].map((name) => ({
      api,
      message: `${name} needs Docker Engine ${version} or later`,
    }));
  });
}

/** Whether the nodes honour a key of this name at some path. */
export function isHonouredKey(key: string): boolean {
  const isRefused = ROWS.some(({ path, unsupported }) => path === `services.*.${key}` && unsupported);
  return !isRefused && ROWS.some((row) => row.key === key);
}
