import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect } from 'vitest';
import { COPY_PROJECT } from '../../../../../src/docker/compose/isolated-copy.ts';
import { readPinnedModel } from '../../../../../src/docker/compose/release-files.ts';
import type { Container, Engine } from '../../../../../src/docker/engine.ts';
import { backupSource } from '../../../../../src/handlers/backups/verification/backup-source.ts';
import type { VerifyBackupCopy } from '../../../../../src/handlers/backups/verification/verification-state.ts';
import { createCopyRunner } from '../../../../../src/handlers/containers/isolated-copies/copy-runner.ts';
import { createSecretFiles } from '../../../../../src/handlers/secrets/secret-files.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import type { Machine } from '../../apps/fake-machine.ts';
import type { createBackupCluster } from '../backup-cluster.ts';
import { listen } from '../restic/stores.ts';

type Cluster = Awaited<ReturnType<typeof createBackupCluster>>;

interface PinnedFile {
  volumes: { data: { driver_opts: { device: string } } };
}

/**
 * A server that holds its port for the whole test: a port that is chosen first and bound later can
 * be taken by another test in between. It drops connections until `text` is set.
 */
async function switchableServer() {
  const site = { port: 0, text: undefined as (() => Promise<string>) | undefined };
  const server = createServer((_, response) => {
    if (site.text === undefined) return void response.destroy();
    site.text().then(
      (body) => response.end(body),
      () => response.writeHead(500).end(),
    );
  });
  site.port = await listen(server);
  return site;
}

/**
 * Sets up isolated copies and backup verification on a node with a fake Docker. A started copy is a server on `port`
 * whose page title is the row in the copy's volume.
 */
export async function verifyingNode(
  node: string,
  { store, root }: Machine,
  { where, restic, vault }: Cluster,
) {
  const [copy, live] = [await switchableServer(), await switchableServer()];
  const { port } = copy;
  const logger = createLogger({ level: 'silent' });
  const docker = {
    containers: [] as Container[],
    removed: [] as string[],
    /** If set, the copy exits with this log output instead of serving. */
    fault: '',
    /** The value of the secret that the copy received. */
    secret: '',
    /** The size of the writable layers of the copy's containers. */
    writtenBytes: 0,
    /** Called after the copy has started. */
    meanwhile: () => {},
  };
  const engine = {
    version: async () => ({ version: '26.1.5', api: '1.45' }),
    containers: async () => docker.containers,
    volumes: async () => [],
    containersByNetwork: async () => new Map(),
    projectNetworks: async () => [],
    startContainer: async () => undefined,
    removeNetworks: async (project: string) => void docker.removed.push(project),
    removeContainer: async () => {
      copy.text = undefined;
      docker.containers = [];
    },
    writtenBytes: async () => docker.writtenBytes,
    imageNames: async () => [],
    imageId: async () => undefined,
    logs: async () => docker.fault,
  } as unknown as Engine;
  const up = async (directory: string) => {
    const read = (await readPinnedModel(directory)) as PinnedFile;
    const { device } = read.volumes.data.driver_opts;
    docker.secret = await readFile(`${secrets.directory}/${COPY_PROJECT}/0-0-444/key`, 'utf8');
    if (docker.fault === '')
      copy.text = async () => `<title>${await readFile(join(device, 'row'), 'utf8')}</title>`;
    const status = docker.fault === '' ? { state: 'running', exitCode: 0 } : { state: 'exited', exitCode: 1 };
    const base = {
      id: 'c',
      name: `${COPY_PROJECT}-web-1`,
      project: COPY_PROJECT,
      service: 'web',
      number: 1,
      health: 'none',
    };
    const rest = {
      networks: { [COPY_PROJECT]: '127.0.0.1' },
      endpoints: { [COPY_PROJECT]: { aliases: ['web'] } },
      mounts: [],
      restarts: 0,
      startedAt: new Date(),
    };
    docker.containers = [{ ...base, ...status, ...rest, oneOff: false } as unknown as Container];
    docker.meanwhile();
  };
  const run = `/dev/shm/covey-test-secrets-${port}`;
  const secrets = createSecretFiles({
    node,
    run,
    state: join(root, '..', 'state'),
    vault,
    view: () => undefined,
    logger,
    hasContainers: async () => false,
  });
  const runner = createCopyRunner({
    node,
    deployRoot: root,
    engine,
    store,
    secrets,
    logger,
    compose: { up, withSecrets: (_dir, _project, work) => work() } as unknown as Parameters<
      typeof createCopyRunner
    >[0]['compose'],
    regainImage: async () => false,
    linkTargets: { find: () => undefined, sourceOf: () => expect.unreachable() },
    health: { timeout: 10_000, steady: 0 },
  });
  const edge = { address: '127.0.0.1', http: live.port, https: live.port };
  const verify: VerifyBackupCopy = (backup, options) =>
    runner.run(backupSource({ node, store, restic, backupStore: where, edge }, backup), options);
  return { ...runner, verify, docker, port, live, directory: secrets.directory };
}
