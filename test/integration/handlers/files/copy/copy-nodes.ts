import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseOperations } from '../../../../../src/app/history.ts';
import { type DownloadOptions, downloadFiles } from '../../../../../src/cli/copy/download.ts';
import type { CopyReporter } from '../../../../../src/cli/copy/reporter.ts';
import { type UploadOptions, uploadFiles } from '../../../../../src/cli/copy/upload.ts';
import { createContainerArchives } from '../../../../../src/handlers/files/copy/container-archives.ts';
import { nodeCopyOutHandler } from '../../../../../src/handlers/files/copy/download.ts';
import { copyInHandler, copyOutHandler } from '../../../../../src/handlers/files/copy/forward.ts';
import { createStagingArea } from '../../../../../src/handlers/files/copy/staging-area.ts';
import { nodeCopyInHandler, type UploadDeps } from '../../../../../src/handlers/files/copy/upload.ts';
import { ifExists } from '../../../../../src/lib/files.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { store } from '../../../../support/store-fixture.ts';
import { logger } from '../../../peer/support.ts';
import {
  app,
  cleanup,
  engineOf,
  fakeMembers,
  type NodeName,
  startNodes,
} from '../../containers/app-nodes.ts';

export const VOLUME = 'shop_data';

const MODEL = {
  services: {
    web: {
      volumes: [
        { type: 'volume', source: 'data', target: '/var/data' },
        { type: 'volume', source: 'data', target: '/read-only', read_only: true },
        { type: 'tmpfs', target: '/var/data/cache' },
        { type: 'volume', source: 'data', target: '/data' },
      ],
    },
  },
  volumes: { data: { name: VOLUME } },
};

/** Starts two peers with the app on node2. The returned functions call the node `via`, as the CLI does. */
export async function startCopyCluster(overrides: Partial<UploadDeps> = {}, via: NodeName = 'node1') {
  const kv = fakeKv();
  async function setRecord(fields: object): Promise<void> {
    const record = { repo_url: 'r', branch: 'b', master: 'node2', volumes: [VOLUME], ...fields };
    await kv.transaction([{ op: 'set', key: `app/${app}`, value: JSON.stringify(record) }]);
  }
  await setRecord({});
  await store.create(VOLUME);
  const local = await mkdtemp(join(tmpdir(), 'covey-cp-'));
  cleanup.add(() => rm(local, { recursive: true }));

  const { [via]: connection } = await startNodes((node, peer) => {
    const deps: UploadDeps = {
      node,
      kv,
      logger,
      store,
      deployRoot: '/deploy',
      docker: engineOf(node),
      compose: { config: async () => MODEL },
      archives: createContainerArchives('/var/run/docker.sock'),
      staging: createStagingArea(store.root, node),
      purger: { sweep: async () => undefined },
      mounts: { refusal: () => undefined },
      withLock: ({ signal }, work) => work(signal),
      freeQuota: async () => undefined,
      ...overrides,
    };
    const otherPeer: typeof peer = (name) => {
      if (name === node) throw new Error(`${node} has called itself through gRPC.`);
      return peer(name);
    };
    const cluster = { node, kv, peer: otherPeer, members: fakeMembers() };
    const [NodeCopyIn, NodeCopyOut] = [nodeCopyInHandler(deps), nodeCopyOutHandler(deps)];
    return {
      Cluster: { CopyIn: copyInHandler(cluster, NodeCopyIn), CopyOut: copyOutHandler(cluster, NodeCopyOut) },
      Peer: { NodeCopyIn, NodeCopyOut },
    };
  });

  const warnings: string[] = [];
  const reporter: CopyReporter = {
    async *track(items) {
      yield* items;
    },
    warn: (message) => void warnings.push(message),
    snapshot: () => undefined,
    finish: () => undefined,
    [Symbol.dispose]: () => undefined,
  };
  const session = { connection, signal: new AbortController().signal };
  const pathsOf = (name: string, path: string) => ({
    local: name.startsWith('/') ? name : `${local}/${name}`,
    remote: { app, service: '', path },
  });
  return {
    connection,
    local,
    volume: store.volumePath(VOLUME),
    warnings,
    reporter,
    setRecord,
    upload: (from: string, to: string, options: UploadOptions = {}) =>
      uploadFiles(session, pathsOf(from, to), options, reporter),
    download: (from: string, to: string, options: DownloadOptions = {}) =>
      downloadFiles(session, pathsOf(to, from), options, reporter),
    staged: async () => (await ifExists(readdir(join(store.root, 'copies')))) ?? [],
    history: async () =>
      parseOperations('', (await kv.get(`covey/history/${app}`))?.value ?? '{"operations":[]}'),
  };
}
