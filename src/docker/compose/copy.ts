import { posix } from 'node:path';
import { z } from 'zod';
import { keptId, keptName } from '../images/image-name.ts';
import { isConfinedSecurityOption } from '../preview/service-rules.ts';
import { filesOfSecrets } from './release-secrets.ts';
import { IMAGE_LABEL, LAST } from './sealed.ts';
import type { SecretFile } from './secret-files.ts';

/** The compose project of the copy of an app, and its only network. No app's project has a "-". */
export const COPY = 'covey-proof';

/** Of the copy's network; rules of a host's firewall for tenants count for it too: `cvt-+`. */
const BRIDGE = 'cvt-proof';

/**
 * Docker before 25 gives an internal network a default route through the node, which leads to
 * the ports that live apps publish. So the route points at an address that nothing has. Docker
 * accepts that only with a fixed subnet; this one is reserved for tests (RFC 2544).
 */
const ADDRESSES = { subnet: '198.18.254.0/24', aux_addresses: { DefaultGatewayIPv4: '198.18.254.254' } };

/** From this major version on, an internal network has no default route and rejects a gateway. */
const FIRST_DOCKER_WITHOUT_ROUTE = 25;

/**
 * All of a service that a copy has besides what is written anew below. What else a compose file can
 * say reaches something outside of it: ports, devices, other rights, namespaces of the host.
 */
const TAKEN = [
  ...['command', 'depends_on', 'entrypoint', 'environment', 'healthcheck', 'hostname', 'image', 'init'],
  ...['links', 'mem_limit', 'mem_reservation', 'memswap_limit', 'cpus', 'pids_limit', 'platform'],
  ...['profiles', 'pull_policy', 'read_only', 'runtime', 'secrets', 'configs', 'shm_size'],
  ...['stdin_open', 'stop_grace_period', 'stop_signal', 'sysctls', 'tmpfs', 'tty', 'ulimits', 'user'],
  ...['cap_drop', 'group_add', 'working_dir'],
];

/** Rights that concern the container alone. Docker gives most of them anyway. */
const RIGHTS = [
  ...['AUDIT_WRITE', 'CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'IPC_LOCK', 'KILL', 'NET_BIND_SERVICE'],
  ...['SETFCAP', 'SETGID', 'SETPCAP', 'SETUID', 'SYS_CHROOT'],
];

/** What every machine has, and no app keeps anything in. */
const OF_EACH_NODE = /^\/(etc\/(localtime|timezone|ssl\/certs|ca-certificates)|usr\/share\/zoneinfo)(\/|$)/;

const text = z.string().nullish();
const texts = z.array(z.string()).nullish();
const joined = z.looseObject({ aliases: texts }).nullable();

const mount = z.looseObject({ type: z.string(), source: text, target: text });
type Mount = z.output<typeof mount>;

const service = z.looseObject({
  container_name: text,
  network_mode: text,
  networks: z.record(z.string(), joined).nullish(),
  restart: text,
  scale: z.number().nullish(),
  image: text,
  labels: z.record(z.string(), z.string()).nullish(),
  cap_add: texts,
  security_opt: texts,
  volumes_from: texts,
  env_file: z.array(z.looseObject({ path: z.string() })).nullish(),
  volumes: z.array(mount).nullish(),
  deploy: z
    .looseObject({
      replicas: z.number().nullish(),
      restart_policy: z.looseObject({ condition: text }).nullish(),
      resources: z.looseObject({ limits: z.looseObject({}).nullish() }).nullish(),
    })
    .nullish(),
});
type Service = z.output<typeof service>;

const file = z.looseObject({ file: text });

const config = z.looseObject({
  services: z.record(z.string(), service),
  volumes: z.record(z.string(), z.looseObject({ name: text }).nullable()).nullish(),
  secrets: z.record(z.string(), file).nullish(),
  configs: z.record(z.string(), file).nullish(),
  'x-covey-source': z.looseObject({}).optional(),
});

/** Where everything is that the copy has in the place of the app's own. */
export interface Places {
  /** The app's compose project. */
  project: string;
  /** The release's folder: the one that its compose file names, and that of the copy. */
  release: { was: string; is: string };
  /** Full name of a volume -> the folder with its data. All others are empty. */
  volumes: ReadonlyMap<string, string>;
  /** Below it are the secrets of each project, as files. */
  secrets: string;
  /** An empty file. */
  nothing: string;
  /** Paths in the copy's release from which a symbolic link leads out of it. */
  leaving?: ReadonlySet<string>;
}

export interface Copy {
  /** What compose is to start. */
  config: unknown;
  /** The images by the names that it has for them, and those that the app has. */
  images: ReadonlyMap<string, string>;
  /** The files that it needs before. */
  secrets: SecretFile[];
  /** What the app has of the node, by paths there: no backup has it, and the copy has nothing. */
  missing: string[];
}

/**
 * A sealed release as one that can harm nobody: a project, a network and volumes of its own. Nobody
 * reaches it but the node, and it reaches nothing.
 */
export function copyOf(read: unknown, places: Places, dockerVersion: string): Copy {
  const hasDefaultRoute = Number.parseInt(dockerVersion, 10) < FIRST_DOCKER_WITHOUT_ROUTE;
  const { services, volumes, secrets, configs, 'x-covey-source': source } = config.parse(read);
  const { tenant: _, ...before } = source ?? {};
  const missing = new Set<string>();
  const images = new Map<string, string>();
  for (const { image } of Object.values(services)) {
    const id = image && keptId(image);
    if (id) images.set(keptName(COPY, id), image);
  }
  const move = mover(places);
  const moved = (declared: z.output<typeof config>['secrets']) =>
    Object.fromEntries(
      Object.entries(declared ?? {}).map(([key, { file: path, name: __, ...rest }]) => {
        if (!path) return [key, rest];
        const to = move(path);
        if (to === undefined) missing.add(path);
        return [key, { file: to ?? places.nothing }];
      }),
    );
  const entries = Object.entries(services).map(([name, each]) => {
    const mounts = (each.volumes ?? []).map((one) => mountOf(one, move, missing));
    return [name, { ...serviceOf(name, each, places, move), volumes: mounts }];
  });
  const own = Object.entries(volumes ?? {}).map(([key, declared]) => {
    const device = places.volumes.get(declared?.name ?? key);
    const options = { type: 'none', o: 'bind', device };
    return [key, device === undefined ? {} : { driver: 'local', driver_opts: options }];
  });
  return {
    config: {
      name: COPY,
      services: Object.fromEntries(entries),
      networks: {
        default: {
          name: COPY,
          internal: true,
          driver_opts: { 'com.docker.network.bridge.name': BRIDGE },
          ...(hasDefaultRoute && { ipam: { config: [ADDRESSES] } }),
        },
      },
      volumes: Object.fromEntries(own),
      secrets: moved(secrets),
      configs: moved(configs),
      ...(source && { 'x-covey-source': before }),
    },
    images,
    secrets: filesOfSecrets(read).map((each) => ({ ...each, path: move(each.path) ?? each.path })),
    missing: [...missing].sort(),
  };
}

type Move = (path: string) => string | undefined;

/** Where the copy has what lies there; undefined: it has none of it. */
function mover({ project, release, secrets, leaving }: Places): Move {
  const folders = [
    { was: release.was, is: release.is },
    { was: posix.join(secrets, project), is: posix.join(secrets, COPY) },
  ];
  return (path) => {
    const plain = posix.normalize(path);
    const found = folders.find(({ was }) => plain === was || plain.startsWith(`${was}/`));
    const moved = found && `${found.is}${plain.slice(found.was.length)}`;
    return moved && leaving?.has(moved) ? undefined : moved;
  };
}

function serviceOf(name: string, declared: Service, { project }: Places, move: Move): object {
  const { deploy, networks, network_mode: mode, labels, image, container_name: chosen } = declared;
  const taken = Object.entries(declared).filter(([key]) => TAKEN.includes(key));
  // By which the app may ask for it; another one may have them on the node.
  const names = [`${project}-${name}-1`, `${project}_${name}_1`, ...(chosen ? [chosen] : [])];
  const aliases = Object.values(networks ?? {}).flatMap((each) => each?.aliases ?? []);
  const isAlone = mode === 'none' || mode?.startsWith('service:');
  const policy = declared.restart ?? deploy?.restart_policy?.condition ?? 'no';
  const limits = deploy?.resources?.limits;
  const { devices: _, ...amounts } = limits ?? {};
  const id = image && keptId(image);
  return {
    ...Object.fromEntries(taken),
    ...(id && { image: keptName(COPY, id) }),
    ...(labels?.[IMAGE_LABEL] && { labels: { [IMAGE_LABEL]: labels[IMAGE_LABEL] } }),
    ...(isAlone
      ? { network_mode: mode }
      : { networks: { default: { aliases: [...new Set([...names, ...aliases])] } } }),
    // Docker before version 26 asks others for names, also on such a network.
    ...(!isAlone && { dns: ['127.0.0.1'] }),
    // Some wait so for others. After a boot of the node it stays down.
    restart: ['no', 'none'].includes(policy) ? 'no' : 'on-failure',
    ...((declared.scale ?? deploy?.replicas) === 0 && { scale: 0 }),
    ...(limits && { deploy: { resources: { limits: amounts } } }),
    ...(declared.cap_add && { cap_add: declared.cap_add.filter((each) => RIGHTS.includes(each)) }),
    ...(declared.security_opt && { security_opt: declared.security_opt.filter(isConfinedSecurityOption) }),
    ...(declared.volumes_from && {
      volumes_from: declared.volumes_from.filter((each) => !each.startsWith('container:')),
    }),
    ...(declared.env_file && {
      env_file: declared.env_file.map(({ path, ...rest }) => ({ ...rest, path: move(path) ?? path })),
    }),
    ...LAST,
    logging: { driver: 'json-file', options: { 'max-size': '10m', 'max-file': '1' } },
  };
}

/** What lies on the node itself is not touched: an empty volume has its place. */
function mountOf(declared: Mount, move: Move, missing: Set<string>): object {
  const { type, source, target } = declared;
  if (type === 'volume' || type === 'tmpfs') return declared;
  const to = type === 'bind' && source ? move(source) : undefined;
  if (to !== undefined) return { ...declared, source: to };
  if (type === 'bind' && source && OF_EACH_NODE.test(posix.normalize(source)))
    return { type, source, target, read_only: true };
  missing.add(source ?? type);
  return { type: 'volume', target };
}
