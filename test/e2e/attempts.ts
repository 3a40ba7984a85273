import { composeFile } from './support.ts';

/** What somebody writes, and what is said of it. */
type Attempt = readonly [lines: string, told: string];

const toGetOut: readonly Attempt[] = [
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

const toRead: readonly Attempt[] = [
  ['env_file: [/etc/covey/covey.yml]', 'env_file: /etc/covey/covey.yml is outside the repository'],
  [
    'extends: { file: ../x/compose.yaml, service: web }',
    'extends: ../x/compose.yaml is outside the repository',
  ],
  ['label_file: ["~/.ssh/id"]', 'label_file: ~/.ssh/id is not a local path'],
];

const toReachOthers: readonly Attempt[] = [
  ['reverse_proxy /a neighbour:8000', 'neighbour:8000 is not a container of this app'],
  ['reverse_proxy /b unix//run//covey/x.sock', 'unix//run//covey/x.sock is not a container of this app'],
  ['root * {query.dir}', '{query.dir} is a path on the node'],
  ['root * ../data/caddy', '../data/caddy is a path on the node'],
  ['file_server browse', 'file_server reads files on the node'],
  ['metrics /metrics', 'metrics exposes data about all apps'],
];

/** Nobody may have them, whoever deploys the app. */
const toTakeCaddy: readonly Attempt[] = [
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
 * What a tenant tries by his repository: one compose file for each purpose, since all that is wrong
 * with one is told at once.
 */
export const attempts = [
  ['to get out of its container', inService, toGetOut],
  ['to read what is not in the repository', inService, toRead],
  ['to reach other apps and the node by Caddy', inSite, toReachOthers],
  ['to do with Caddy what would be for all apps', inSite, toTakeCaddy],
] as const;
