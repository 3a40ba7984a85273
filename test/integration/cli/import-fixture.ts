import { mkdir, mkdtemp, realpath, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { execa } from 'execa';
import { aptInstall } from '../../../lab/host/apt.ts';
import type { UpRequest__Output as UpRequest } from '../../../src/generated/covey/v1/UpRequest.ts';
import { createRequestReader } from '../../../src/handlers/up/import/request-stream.ts';
import { receiveWithRsync } from '../../../src/handlers/up/import/rsync-receiver.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { startSshd } from '../../support/sshd.ts';
import { startFakePeer } from './run-cli.ts';

const PATH = process.env.PATH ?? '';

/** Each service appends a line to its data when it is stopped. */
const serviceCommand = (file: string) =>
  JSON.stringify([
    '/bin/sh',
    '-c',
    `trap 'echo stopped >> ${file}; exit 0' TERM; echo started >> ${file}; sleep 600 & wait`,
  ]);

export const COMPOSE = `services:
  web:
    image: ${TINY_IMAGE}
    command: ${serviceCommand('/state/log')}
    network_mode: none
    restart: always
    depends_on: [db]
    environment: { URL: "db://\${USER_NAME}:\${FROM_SHELL}@db" }
    volumes: [/state, "./app.conf:/etc/app.conf"]
  db:
    image: ${TINY_IMAGE}
    command: ${serviceCommand('/data/log')}
    network_mode: none
    restart: on-failure:3
    healthcheck: { test: [CMD, /bin/sh, -c, ":"], interval: 500ms }
    profiles: [database]
    volumes: ["./data:/data", "files:/files"]
volumes:
  files:
`;

const MOUNTS = { './data': 'db:/data', files: 'db:/files', 'web:/state': 'web:/state' };

/** Starts a compose project and an SSH server. Commands over SSH see only the project's containers. */
export async function startOldHost(composeText = COMPOSE) {
  const { dockerConfig } = await dockerTools();
  await aptInstall(['openssh-server', 'rsync']);
  const root = await realpath(await mkdtemp(join(tmpdir(), 'covey-old-host-')));
  const project = basename(root).toLowerCase();
  const directory = join(root, "it's here", 'shop');
  const sshd = await startSshd(root);
  if (sshd === undefined) throw new Error('sshd is not installed');
  const docker = (await execa('which', ['docker'])).stdout;
  const files = {
    [join(directory, 'compose.yaml')]: composeText,
    [join(directory, '.env')]: 'USER_NAME=shop\n',
    [join(directory, 'app.conf')]: 'first\n',
    [join(root, 'laptop-bin/ssh')]: `#!/bin/bash
args=("$@")
[[ " $* " == *" -O exit "* ]] || args[-1]="cd ${root}; PATH=${root}/host-bin:\\$PATH; \${args[-1]}"
exec /usr/bin/ssh -F ${sshd.config} "\${args[@]}"\n`,
    [join(root, 'host-bin/docker')]: `#!/bin/sh
[ "$1" = ps ] && set -- "$@" --filter label=com.docker.compose.project=${project}
exec ${docker} "$@"\n`,
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text, { mode: 0o755 });
  }
  await mkdir(join(root, 'tmp'));
  const compose = (...args: string[]) =>
    execa('docker', ['compose', '--project-name', project, '--profile', 'database', ...args], {
      cwd: directory,
      env: { DOCKER_CONFIG: dockerConfig, FROM_SHELL: 'made-up-value' },
    });
  await compose('up', '--detach');
  return {
    root,
    directory,
    laptopEnv: { PATH: `${root}/laptop-bin:${PATH}`, DOCKER_CONFIG: dockerConfig, TMPDIR: join(root, 'tmp') },
    /** Returns the state and the restart policy of db and web. */
    async states(): Promise<string[]> {
      const format = '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}';
      const names = [`${project}-db-1`, `${project}-web-1`];
      return (await execa('docker', ['inspect', '--format', format, ...names])).stdout.split('\n');
    },
    async remove(): Promise<void> {
      await compose('down', '--volumes', '--timeout', '0');
      await sshd.stop();
      await rm(root, { recursive: true });
    },
  };
}

/** The state of a cluster with at most one app. Its volumes are directories. */
export interface FakeImportCluster {
  volumes: string;
  app?: { name: string; importing: string } | undefined;
  requests: UpRequest[];
  storeFreeBytes?: number;
  /** Replicated paths that the usual project does not have, with their mounts. */
  moreMounts?: Record<string, string>;
  /** Runs at the beginning of each transfer. */
  onTransfer?: ((isFinal: boolean) => Promise<void>) | undefined;
  failsToStart?: boolean;
}

export const volumeNameOf = (path: string): string => path.replace(/\W/g, '');

export function serveImportCluster(cluster: FakeImportCluster) {
  const paths = Object.entries({ ...MOUNTS, ...cluster.moreMounts }).map(([path, mount]) => ({
    path,
    mounts: [mount],
    protection: 'replicated',
    volume: volumeNameOf(path),
  }));
  const released = { path: './app.conf', mounts: ['web:/etc/app.conf'], protection: 'release' };
  const summary = { master: 'node1', slave: 'node2', paths: [...paths, released] };
  return startFakePeer({
    Apps: async () => ({ apps: cluster.app ? [cluster.app] : [] }),
    App: async () => ({ app: cluster.app ?? null }),
    WhoAmI: async () => ({ name: 'alice', role: 'admin' }),
    BaseDomain: async () => ({}),
    Settings: async () => ({ hasSettings: true }),
    Nodes: async () => ({
      checksAddresses: true,
      nodes: [{ name: 'node1', load: { storeBytes: 1e12, storeFreeBytes: cluster.storeFreeBytes ?? 1e12 } }],
    }),
    async *Push(inputs) {
      for await (const input of inputs) if (input.start) yield { there: {} };
      yield { end: {} };
    },
    async *ImportImage() {
      yield { state: 'stored' };
    },
    async *Up(request) {
      yield { plan: { app: request.app, operation: 'deploy', summary } };
      if (request.planOnly) return;
      cluster.requests.push(request);
      cluster.app = { name: request.app, importing: request.import?.source ?? '' };
      yield { outcome: { app: request.app } };
    },
    async *ImportData(inputs, { signal }) {
      const requests = createRequestReader(inputs);
      const start = (await requests.next(signal))?.start;
      if (!start) throw new CoveyError('invalid', 'The first message is not `start`.');
      await cluster.onTransfer?.(start.final);
      const path = join(cluster.volumes, start.volume);
      await mkdir(path, { recursive: true });
      for await (const data of receiveWithRsync({ ...start, path }, requests, signal)) yield { data };
      yield { files: 1 };
    },
    async *Start({ app, finishImport }) {
      if (!finishImport)
        throw new CoveyError('refused', `Cannot start ${app}: its import has not finished.`, {
          reason: 'import-unfinished',
        });
      yield { plan: { app, operation: 'start' } };
      if (cluster.failsToStart) throw new CoveyError('failed', 'Service web is unhealthy.');
      cluster.app = { name: app, importing: '' };
      yield { outcome: { app } };
    },
  });
}
