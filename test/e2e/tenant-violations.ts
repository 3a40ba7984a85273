import { composeFile } from './support.ts';

/** Forbidden configuration lines, and the error that they must cause. */
type Attempt = readonly [lines: string, error: string];

const containerEscapes: readonly Attempt[] = [
  ['cap_add: [SYS_ADMIN]', 'cap_add: this setting is not allowed for tenants'],
  ['devices: ["/dev/sda:/dev/sda"]', 'devices: this setting is not allowed for tenants'],
  ['pid: host', 'pid: host is not allowed for tenants'],
  ['ipc: host', 'ipc: host is not allowed for tenants'],
  ['cgroup_parent: /', 'cgroup_parent: this setting is not allowed for tenants'],
  ['security_opt: ["apparmor:unconfined"]', 'apparmor:unconfined is not allowed for tenants'],
  ['runtime: crun', 'runtime: this setting is not allowed for tenants'],
  ['container_name: caddy', 'container_name: this setting is not allowed for tenants'],
  ['extra_hosts: ["node:host-gateway"]', 'points to the node or to a private network'],
  ['ports: ["22:22"]', 'you are not allowed to publish port 22'],
  ['tmpfs: ["/run:suid"]', 'suid is not allowed for tenants'],
  ['volumes_from: ["container:covey-peer"]', 'container:covey-peer is not a service of this app'],
  ['labels: { com.docker.compose.project: other }', 'this label is reserved for the cluster'],
];

const readsOutsideRepository: readonly Attempt[] = [
  ['env_file: [/etc/covey/covey.yml]', 'env_file: /etc/covey/covey.yml is outside the repository'],
  [
    'extends: { file: ../x/compose.yaml, service: web }',
    'extends: ../x/compose.yaml is outside the repository',
  ],
  ['label_file: ["~/.ssh/id"]', 'label_file: ~/.ssh/id is not a local path'],
];

const accessThroughCaddy: readonly Attempt[] = [
  ['reverse_proxy /a neighbour:8000', 'neighbour:8000 is not a container of this app'],
  ['reverse_proxy /b unix//run//covey/x.sock', 'unix//run//covey/x.sock is not a container of this app'],
  ['root * {query.dir}', '{query.dir} is a path on the node'],
  ['root * ../data/caddy', '../data/caddy is a path on the node'],
  ['file_server browse', 'file_server reads files on the node'],
  ['metrics /metrics', 'metrics exposes data about all apps'],
];

/** These directives are forbidden for everyone, not only for tenants. */
const nodeWideCaddyDirectives: readonly Attempt[] = [
  ['templates', '"templates" is not allowed because it could access resources'],
  ['acme_server', '"acme_server" is not allowed because it could access resources'],
  [
    'tls {\n                load /data\n            }',
    '"load" is not allowed because it could access resources',
  ],
];

const inService = (host: string, all: readonly Attempt[]) =>
  composeFile(host, all.map(([lines]) => `    ${lines}\n`).join(''));
const inSite = (host: string, all: readonly Attempt[]) =>
  composeFile(host).replace(/^( +)(?=reverse_proxy)/m, (indent) =>
    [...all.map(([lines]) => `${indent}${lines}\n`), indent].join(''),
  );

/**
 * Forbidden settings in a tenant's repository, grouped by purpose. Each group is one compose file,
 * because a deploy reports all of a file's violations at once.
 */
export const attempts = [
  ['to escape its container', inService, containerEscapes],
  ['to read files outside the repository', inService, readsOutsideRepository],
  ['to reach other apps and the node through Caddy', inSite, accessThroughCaddy],
  ['to use Caddy directives that affect all apps', inSite, nodeWideCaddyDirectives],
] as const;
