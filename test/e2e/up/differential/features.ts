/** The image of every service. The lab's nodes have it. */
export const BASE_IMAGE = 'debian:trixie-slim';

/** The service that every project has, and that other services refer to. */
export const ANCHOR = 'anchor';

/** A file of a project. A path that ends with a slash is a directory. */
export interface GeneratedFile {
  text?: string;
  link?: string;
  mode?: number;
  uid?: number;
}

/** The part of a project that one feature adds. All mounts are below `/m`. */
export interface Fragment {
  /** An undefined value removes the default of that key. */
  service: Record<string, unknown>;
  /** Top-level keys of the compose file. */
  top?: Record<string, object>;
  files?: Record<string, string | GeneratedFile>;
  /** Lines of `.env`. */
  variables?: string[];
  /** Further host names of the service, and those by which the service reaches the anchor. */
  hosts?: string[];
  anchorHosts?: string[];
  /** The service keys that Docker or Compose rejects together with this feature. */
  conflicts?: string[];
  /** The TCP port that the service publishes on all addresses. */
  published?: number;
  /** True if covey serves the service at a domain. */
  isSite?: boolean;
  /** The resources that the node must have before the project starts, or that the project leaves. */
  outside?: { kind: 'network' | 'volume' | 'image' | 'directory'; name: string };
}

interface FeatureInput {
  /** A word that is unique in the project, and one that is unique on the node. */
  id: string;
  globalId: string;
  /** A number below 256 that is unique in the project. */
  number: number;
  /** The port on which the service listens, and one that is free on all nodes. */
  port: number;
  nodePort: number;
  /** The `container_name` of the anchor. */
  anchorName: string;
  pick<T>(...values: [T, ...T[]]): T;
}

export type Feature = (input: FeatureInput) => Fragment;

const NETWORK_KEYS =
  'networks ports expose links external_links hostname domainname extra_hosts mac_address sysctls dns dns_opt dns_search';
const OWN_NETWORK = NETWORK_KEYS.split(' ');
const REPLICAS = ['scale', 'deploy'];
const ONE_CONTAINER = [...REPLICAS, 'container_name', 'ports', 'mac_address', 'network_mode', 'post_start'];

/** Returns a feature that sets one key to one of the values. */
const oneOf =
  (key: string, values: [unknown, ...unknown[]], conflicts: string[] = []): Feature =>
  ({ pick }) => ({ service: { [key]: pick(...values) }, conflicts });

const AWKWARD_TEXTS = [
  `two words 'single' "double"`,
  'a$$b $${c} #d',
  'line\nbreak\\n\t',
  'é 日本 =:',
] as const;

const PROCESS: Record<string, Feature> = {
  user: oneOf('user', ['1000', '1000:1000', 'nobody', '33:0']),
  'group-add': oneOf('group_add', [['mail', '4242']]),
  'working-dir': oneOf('working_dir', ['/usr/share', '/made/up']),
  entrypoint: ({ pick }) => ({ service: { entrypoint: pick<unknown>(['env', 'A=$$B'], 'env "A=b c"', []) } }),
  init: oneOf('init', [true]),
  terminal: () => ({ service: { tty: true, stdin_open: true, attach: false } }),
  capabilities: ({ pick }) => ({
    service: { cap_add: [pick('NET_ADMIN', 'SYS_NICE')], cap_drop: [pick('CHOWN', 'NET_RAW', 'ALL')] },
  }),
  privileged: oneOf('privileged', [true], ['devices']),
  'security-opt': oneOf('security_opt', [['no-new-privileges:true'], ['seccomp=unconfined']]),
  'read-only': oneOf('read_only', [true], ['configs', 'secrets', 'working_dir']),
  ulimits: oneOf('ulimits', [{ nofile: { soft: 512, hard: 1024 }, core: 0 }, { core: { soft: 0, hard: 9 } }]),
  sysctls: oneOf('sysctls', [{ 'net.core.somaxconn': 99 }, ['kernel.msgmax=4096']], ['ipc']),
  devices: () => ({ service: { devices: ['/dev/null:/dev/sink'], device_cgroup_rules: ['c 1:3 mr'] } }),
  namespaces: ({ pick }) => ({
    service: { cgroup: pick('host', 'private'), userns_mode: 'host', isolation: 'default' },
  }),
  uts: oneOf('uts', ['host'], ['hostname', 'domainname', 'network_mode']),
  pid: ({ pick, anchorName }) => ({
    service: { pid: pick(`service:${ANCHOR}`, `container:${anchorName}`), depends_on: { [ANCHOR]: STARTED } },
  }),
  ipc: ({ pick }) => ({ service: { ipc: pick(`service:${ANCHOR}`, 'shareable') }, conflicts: ['shm_size'] }),
  runtime: () => ({
    service: { runtime: 'runc', platform: `linux/${process.arch === 'x64' ? 'amd64' : process.arch}` },
  }),
};

const STARTED = { condition: 'service_started' };

const LIMITS: Record<string, Feature> = {
  cpus: oneOf('cpus', [0.75, '1.5'], ['cpu_quota', 'deploy']),
  'cpu-quota': () => ({ service: { cpu_period: 50_000, cpu_quota: 40_000 }, conflicts: ['deploy'] }),
  'cpu-shares': () => ({ service: { cpu_shares: 900, cpuset: '0' } }),
  memory: ({ pick }) => ({
    service: { mem_limit: '96m', mem_reservation: '32m', memswap_limit: pick<unknown>(-1, '128m') },
    conflicts: ['deploy'],
  }),
  'out-of-memory': () => ({ service: { mem_swappiness: 10, oom_kill_disable: false, oom_score_adj: 300 } }),
  'pids-limit': oneOf('pids_limit', [200, -1], ['deploy']),
  'shm-size': oneOf('shm_size', ['16m', 8_388_608]),
  'deploy-limits': () => ({
    service: {
      deploy: {
        resources: { limits: { cpus: '0.9', memory: '80M', pids: 150 }, reservations: { memory: '20M' } },
        restart_policy: { condition: 'on-failure', max_attempts: 2 },
      },
    },
  }),
};

const LIFECYCLE: Record<string, Feature> = {
  restart: oneOf('restart', ['always', 'unless-stopped', 'on-failure:3', 'no']),
  stop: () => ({ service: { stop_signal: 'SIGINT', stop_grace_period: '3s' } }),
  'no-healthcheck': oneOf('healthcheck', [{ disable: true }, { test: ['NONE'] }]),
  logging: oneOf('logging', [{ driver: 'none' }, { driver: 'local' }, { options: { 'max-size': '1m' } }]),
  scale: oneOf('scale', [2], ONE_CONTAINER),
  replicas: oneOf('deploy', [{ replicas: 2 }], ONE_CONTAINER),
  profile: () => ({ service: { profiles: ['enabled'] }, variables: ['COMPOSE_PROFILES=enabled'] }),
  'inactive-profile': ({ id }) => ({
    service: {},
    top: { services: { [id]: { image: BASE_IMAGE, pull_policy: 'never', profiles: ['disabled'] } } },
    hosts: [id],
  }),
  'healthy-dependency': () => ({ service: { depends_on: { [ANCHOR]: { condition: 'service_healthy' } } } }),
  'completed-dependency': ({ id }) => {
    const task = { image: BASE_IMAGE, pull_policy: 'never', network_mode: 'none', volumes: [`${id}:/out`] };
    return {
      service: {
        depends_on: { [id]: { condition: 'service_completed_successfully' } },
        volumes: [`${id}:/m/${id}`],
      },
      top: {
        services: { [id]: { ...task, command: ['sh', '-c', 'echo ran >> /out/runs'] } },
        volumes: { [id]: {} },
      },
    };
  },
  hooks: () => ({
    service: {
      post_start: [
        { command: ['sh', '-c', 'echo "$$WORD" >> /dev/shm/hook'], environment: { WORD: 'started' } },
      ],
      pre_stop: [{ command: ['true'] }],
    },
  }),
  develop: oneOf('develop', [{ watch: [{ action: 'restart', path: './compose.yaml' }] }]),
};

const VARIABLES: Record<string, Feature> = {
  environment: ({ id, pick }) => ({
    service: { environment: { [id]: pick(...AWKWARD_TEXTS), [`${id}_empty`]: '', [`${id}_unset`]: null } },
  }),
  interpolation: ({ id, pick }) => ({
    service: {
      environment: { [id]: null, [`${id}_in`]: `<\${${id}}> \${${id}_unset:-default} \${${id}:+set}` },
    },
    variables: [`${id}=${pick('\'a $b "c"\'', '"two\\nlines # and more"', 'plain # comment', "'é\\x'")}`],
  }),
  'project-variable': ({ id }) => ({ service: { environment: { [id]: `\${COMPOSE_PROJECT_NAME}` } } }),
  'node-variable': ({ id }) => ({ service: { environment: { [`${id}_node`]: `\${PWD}/files` } } }),
  'env-file': ({ id, pick }) => ({
    service: {
      env_file: [
        { path: `${id}.env`, ...pick({}, { format: 'raw' }) },
        { path: 'absent', required: false },
      ],
    },
    files: { [`${id}.env`]: `# A comment\n${id}_a="quoted value"\n${id}_b='$literal'\n${id}_c=\n` },
  }),
  'mounted-env-file': ({ id }) => ({
    service: { volumes: [`./.env:/m/${id}.env:ro`] },
    variables: [`${id}=mounted`],
  }),
  caddyfile: ({ id }) => ({
    service: { environment: { CADDYFILE: `http://${id}.differ.lab {\n redir http://other.differ.lab\n}\n` } },
  }),
  labels: ({ id, pick }) => ({ service: { labels: { [`example.${id}`]: pick(...AWKWARD_TEXTS) } } }),
  'label-file': ({ id }) => ({
    service: { label_file: [`${id}.labels`] },
    files: { [`${id}.labels`]: `example.${id}=from a file\n` },
  }),
  annotations: oneOf('annotations', [{ 'example.note': 'text' }]),
  extends: ({ id }) => ({
    service: { extends: { file: `${id}/base.yaml`, service: 'base' } },
    files: {
      [`${id}/base.yaml`]: JSON.stringify({
        services: { base: { environment: { [id]: 'inherited' }, volumes: [`./base.conf:/m/${id}.conf:ro`] } },
      }),
      [`${id}/base.conf`]: 'next to the base file\n',
    },
  }),
};

const NETWORKS: Record<string, Feature> = {
  hostname: ({ id }) => ({ service: { hostname: id, domainname: 'example.test' }, hosts: [id] }),
  'container-name': ({ globalId }) => ({ service: { container_name: globalId }, hosts: [globalId] }),
  resolver: () => ({ service: { dns: ['127.0.0.2'], dns_search: ['example.test'], dns_opt: ['ndots:2'] } }),
  'extra-hosts': ({ id }) => ({ service: { extra_hosts: [`${id}=127.0.0.9`] }, hosts: [id] }),
  'mac-address': oneOf('mac_address', ['02:42:00:00:47:11'], ['networks']),
  expose: ({ port }) => ({ service: { expose: [`${port}`] } }),
  links: ({ id }) => ({ service: { links: [`${ANCHOR}:${id}`] }, anchorHosts: [id] }),
  'external-links': ({ id, anchorName }) => ({
    service: { external_links: [`${anchorName}:${id}`] },
    anchorHosts: [id],
  }),
  aliases: ({ id }) => ({
    service: { networks: { default: { aliases: [id, `${id}.Example.test`] } } },
    hosts: [id, `${id}.Example.test`],
  }),
  'own-network': ({ id, pick }) => ({
    service: { networks: { [id]: {} } },
    top: { networks: { [id]: { internal: pick(true, false), labels: { example: id } } } },
  }),
  'fixed-address': ({ id, number }) => ({
    service: { networks: { default: {}, [id]: { ipv4_address: `10.213.${number}.10`, priority: 5 } } },
    top: { networks: { [id]: { ipam: { config: [{ subnet: `10.213.${number}.0/24` }] } } } },
    conflicts: REPLICAS,
  }),
  'named-network': ({ id, globalId }) => ({
    service: { networks: { default: {}, [id]: {} } },
    top: { networks: { [id]: { name: globalId } } },
  }),
  'external-network': ({ id, globalId }) => ({
    service: { networks: { default: {}, [id]: {} } },
    top: { networks: { [id]: { name: globalId, external: true } } },
    outside: { kind: 'network', name: globalId },
  }),
  'proxy-network': () => ({
    service: { networks: { default: {}, 'traefik-public': {} } },
    top: { networks: { 'traefik-public': { external: true } } },
    outside: { kind: 'network', name: 'traefik-public' },
  }),
  'bridge-mode': oneOf('network_mode', ['bridge'], OWN_NETWORK),
  'isolated-mode': oneOf('network_mode', ['none', 'host'], OWN_NETWORK),
  'shared-mode': ({ pick, anchorName }) => ({
    service: {
      network_mode: pick(`service:${ANCHOR}`, `container:${anchorName}`),
      depends_on: { [ANCHOR]: STARTED },
      dns: undefined,
    },
    conflicts: OWN_NETWORK,
  }),
  'tcp-port': ({ port, nodePort }) => ({
    service: { ports: [`${nodePort}:${port}`], networks: { default: {} } },
    published: nodePort,
  }),
  'other-ports': ({ port, nodePort, pick }) => ({
    service: { ports: [pick(`127.0.0.1:${nodePort}:${port}`, `${nodePort}:${port}/udp`, `${port}`)] },
  }),
  site: ({ port, nodePort }) => ({
    service: { ports: [`${nodePort}:${port}`], networks: { default: {} } },
    published: nodePort,
    isSite: true,
  }),
  'proxy-labels': ({ id, port }) => ({
    service: {
      labels: {
        [`traefik.http.routers.${id}.rule`]: `Host(\`${id}.differ.lab\`)`,
        [`traefik.http.services.${id}.loadbalancer.server.port`]: `${port}`,
      },
      networks: { default: {} },
    },
  }),
  'internal-site': ({ id }) => ({
    service: { networks: { [id]: {} } },
    top: { networks: { [id]: { internal: true } } },
    conflicts: ['networks', 'ports'],
    isSite: true,
  }),
};

/** Files with every kind of mode, and links. */
const filesIn = (directory: string, extension: string): Record<string, string | GeneratedFile> => ({
  [`${directory}/plain.${extension}`]: 'plain\r\n',
  [`${directory}/with space é.${extension}`]: 'named\n',
  [`${directory}/private.${extension}`]: { text: 'private\n', mode: 0o600 },
  [`${directory}/shared.${extension}`]: { text: 'shared\n', mode: 0o664 },
  [`${directory}/program.${extension}`]: { text: '#!/bin/sh\n', mode: 0o755 },
  [`${directory}/link.${extension}`]: { link: `plain.${extension}` },
  [`${directory}/empty/`]: { mode: 0o750 },
});

const STORAGE: Record<string, Feature> = {
  'named-volume': ({ id, pick }) => ({
    service: { volumes: [`${id}:/m/${id}${pick('', ':ro', ':nocopy')}`] },
    top: { volumes: { [id]: {} } },
  }),
  'custom-volume-name': ({ id, globalId }) => ({
    service: { volumes: [`${id}:/m/${id}`] },
    top: { volumes: { [id]: { name: globalId } } },
  }),
  'external-volume': ({ id, globalId }) => ({
    service: { volumes: [`${id}:/m/${id}`] },
    top: { volumes: { [id]: { name: globalId, external: true } } },
    outside: { kind: 'volume', name: globalId },
  }),
  'anonymous-volume': ({ id }) => ({ service: { volumes: [`/m/${id}`] } }),
  'volumes-from': ({ pick, anchorName }) => ({
    service: {
      volumes_from: [pick(ANCHOR, `${ANCHOR}:ro`, `container:${anchorName}`)],
      depends_on: { [ANCHOR]: STARTED },
    },
  }),
  tmpfs: ({ id }) => ({
    service: {
      tmpfs: [`/m/${id}:mode=770,uid=1000`],
      volumes: [{ type: 'tmpfs', target: `/m/${id}-long`, tmpfs: { size: '1m', mode: 0o755 } }],
    },
  }),
  'data-directory': ({ id }) => ({
    service: { volumes: [`./${id}-data:/m/${id}`] },
    files: { ...filesIn(`${id}-data`, 'bin'), [`${id}-data/foreign.bin`]: { text: 'other\n', uid: 999 } },
  }),
  'data-file': ({ id }) => ({
    service: { volumes: [`./${id}.sqlite:/m/${id}.sqlite`] },
    files: { [`${id}.sqlite`]: 'SQLite format 3\0' },
  }),
  'code-directory': ({ id }) => ({
    service: { user: '1000:1000', volumes: [`./${id}:/m/${id}`] },
    files: { ...filesIn(id, 'js'), [`${id}/package.json`]: '{}\n' },
  }),
  'missing-directory': ({ id }) => ({ service: { volumes: [`./${id}-new:/m/${id}`] } }),
  'config-directory': ({ id }) => ({
    service: { volumes: [`./${id}:/m/${id}:ro`] },
    files: { ...filesIn(id, 'conf'), [`${id}/.gitignore`]: 'plain.conf\n' },
  }),
  'config-file': ({ id, pick }) => ({
    service: { volumes: [`./${id}.conf:/m/${id}.conf${pick(':ro', ':ro,z')}`] },
    files: { [`${id}.conf`]: 'setting = 1\n' },
  }),
  // Compose copies the config into the container, which some Docker versions cannot do with such a mount.
  'project-directory': ({ id }) => ({
    service: { volumes: [`.:/m/${id}:ro`], configs: [{ source: id, target: `/m/${id}.conf` }] },
    top: { configs: { [id]: { content: 'inline' } } },
    variables: [`${id}=unused`],
  }),
  'system-path': ({ id }) => ({ service: { volumes: [`/etc/os-release:/m/${id}:ro`] } }),
  'host-directory': ({ id, globalId }) => ({
    service: { volumes: [`/srv/${globalId}:/m/${id}`] },
    outside: { kind: 'directory', name: `/srv/${globalId}` },
  }),
  'file-secret': ({ id }) => ({
    service: { secrets: [id] },
    top: { secrets: { [id]: { file: `./${id}.txt` } } },
    files: { [`${id}.txt`]: { text: 'from a file\n', mode: 0o600 } },
  }),
  'variable-secret': ({ id }) => ({
    service: {
      secrets: [
        id,
        { source: id, target: `${id}-owned`, uid: '1001' },
        { source: id, target: `${id}-private`, uid: '1000', gid: '33', mode: 0o440 },
      ],
    },
    top: { secrets: { [id]: { environment: id } } },
    variables: [`${id}='from a $variable'`],
    // Docker cannot copy a file with an owner into a container whose user is not in /etc/passwd.
    conflicts: ['user'],
  }),
  configs: ({ id, pick }) => ({
    service: {
      configs: ['file', 'text', 'variable'].map((kind) => ({
        source: `${id}${kind}`,
        target: `/m/${id}${kind}`,
      })),
    },
    top: {
      configs: {
        [`${id}file`]: { file: `./${id}.ini` },
        [`${id}text`]: { content: `${pick(...AWKWARD_TEXTS)} \${${id}}` },
        [`${id}variable`]: { environment: id },
      },
    },
    files: { [`${id}.ini`]: 'from a file\n' },
    variables: [`${id}='a $value'`],
  }),
};

const IMAGES: Record<string, Feature> = {
  'pull-policy': () => ({ service: { pull_policy: 'missing', pull_refresh_after: '1d' } }),
  'existing-image': ({ id, globalId }) => ({
    service: { image: `${globalId}:1`, pull_policy: undefined, build: id },
    files: { [`${id}/Dockerfile`]: `FROM ${BASE_IMAGE}\nCOPY Dockerfile /built\n` },
    outside: { kind: 'image', name: `${globalId}:1` },
  }),
  build: ({ id, pick }) => {
    const dockerfile = `FROM ${BASE_IMAGE}
ARG WORD
ENV BUILT_WITH=$WORD
COPY . /built
COPY --chown=33:33 --chmod=750 plain.txt /m/${id}/
VOLUME /m/${id}
`;
    const { [`${id}/shared.txt`]: _, ...files } = filesIn(id, 'txt');
    return {
      service: {
        image: undefined,
        pull_policy: undefined,
        build: { context: id, args: { WORD: pick('one', 'two $$words') }, labels: { example: id } },
        env_file: [`${id}/.env`],
      },
      files: {
        ...files,
        [`${id}/.env`]: `${id}=copied\n`,
        [`${id}/Dockerfile`]: dockerfile,
        [`${id}/.dockerignore`]: 'private.txt\n',
      },
    };
  },
};

/** Each generated round of projects has every feature once. */
export const FEATURES: Readonly<Record<string, Feature>> = {
  ...PROCESS,
  ...LIMITS,
  ...LIFECYCLE,
  ...VARIABLES,
  ...NETWORKS,
  ...STORAGE,
  ...IMAGES,
};

/** The service keys of the Compose specification that no feature sets, with the reason. */
export const EXCLUDED_KEYS: Readonly<Record<string, string>> = {
  blkio_config: "It needs a block device and an I/O scheduler that the lab's kernel may not have.",
  cgroup_parent: "It would create a cgroup outside the lab machine's, which nothing removes.",
  cpu_count: 'It applies only to Windows containers.',
  cpu_percent: 'It applies only to Windows containers.',
  cpu_rt_period: 'It needs a Docker daemon with real-time scheduling.',
  cpu_rt_runtime: 'It needs a Docker daemon with real-time scheduling.',
  credential_spec: 'It applies only to Windows containers.',
  gpus: 'The lab has no GPU.',
  models: 'covey rejects it.',
  provider: 'covey rejects it.',
  storage_opt: 'It needs XFS with project quotas.',
  use_api_socket: 'covey rejects it.',
};
