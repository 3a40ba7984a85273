// The app of the power-cut tests. It never syncs, so only covey makes its data durable.
import { setTimeout as pause } from 'node:timers/promises';
import { records } from '../../e2e/consul-keys.ts';
import { eventually, must, type NodeName, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

export const APP = 'blackout';
/** The node that receives the commands. */
export const COORDINATOR = 'node3';
export const SNAPSHOTS_DIR = '/var/lib/buttervolume/snapshots';

const HOST = 'blackout.up.lab';
const VOLUME = `${APP}_data`;
const WRITE_INTERVAL_MS = 100;

const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    environment: {UNSYNCED: "1"}
    volumes: ["data:/data"]
volumes:
  data:
    labels: {covey.replicate: 5s}
`;

/** Each release has two new layers. The app does not start if either of them is damaged. */
const DOCKERFILE = `FROM debian:trixie-slim
COPY server.pl release /srv/
RUN head -c 40M /dev/urandom > /ballast && md5sum /ballast /srv/* > /sums
CMD ["sh", "-c", "md5sum --check /sums && exec perl /srv/server.pl"]
`;

export interface Placement {
  master: NodeName;
  replica: NodeName;
}

export type PowerCutApp = Awaited<ReturnType<typeof deployApp>>;

const rowsOf = (notes: string): string[] => notes.match(/row\d+$/gm) ?? [];

/** Deploys the app on node1 with its replica on node2, and starts a client that writes rows. */
export async function deployApp() {
  const laptop = await createLaptop(COORDINATOR);
  await removeApp(APP);
  const files = { 'compose.yaml': COMPOSE_FILE, Dockerfile: DOCKERFILE, release: '0\n' };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  const placement = ['--master', 'node1', '--replica', 'node2'];
  await laptop.covey(APP, 'up', '--domain', HOST, ...placement, '--yes');
  const request = { host: HOST, path: '/notes', ca: await rootCertificate(COORDINATOR), within: 5_000 };
  let confirmed = 0;
  let releases = 0;
  let isWriting = true;
  const writer = (async () => {
    for (let number = 0; isWriting; number++) {
      const text = `row${number}`;
      // Requests fail while a node is off. Such a row is not confirmed, so the error does not matter.
      const page = await requestVia(COORDINATOR, { ...request, form: { text } }).catch(() => undefined);
      if (page?.status === 201) confirmed += 1;
      await pause(WRITE_INTERVAL_MS); // The delay sets the client's write rate.
    }
  })();

  async function newestSnapshotOn(node: NodeName): Promise<string> {
    const names = (await must(node, 'ls', SNAPSHOTS_DIR)).split('\n');
    const newest = names.findLast((name) => name.startsWith(`${VOLUME}@`) && name.split('@').length === 2);
    if (newest === undefined) throw new Error(`${node} has no snapshot of ${VOLUME}.`);
    return newest;
  }

  return {
    laptop,
    newestSnapshotOn,
    /** Resolves with a snapshot on the replica that the master has created after this call. */
    async waitForReplication({ master, replica }: Placement): Promise<string> {
      const before = await newestSnapshotOn(master);
      return eventually(
        () => newestSnapshotOn(replica),
        (newest) => newest > before,
      );
    },
    placement: async (): Promise<Placement> => {
      const { master, slave } = (await records()).get(APP) as Record<string, NodeName>;
      return { master, replica: slave } as Placement;
    },
    /** Returns the app's rows as soon as it responds. */
    async rows(): Promise<string[]> {
      const read = () => requestVia(COORDINATOR, request);
      return rowsOf((await eventually(read, ({ status }) => status === 200, 120_000)).body);
    },
    /** Resolves when the app has confirmed a further row. */
    async waitForWrite(): Promise<void> {
      const before = confirmed;
      await eventually(
        async () => confirmed,
        (count) => count > before,
      );
    },
    rowsIn: async (node: NodeName, snapshot: string): Promise<string[]> =>
      rowsOf(await must(node, 'cat', `${SNAPSHOTS_DIR}/${snapshot}/notes`)),
    checksumsOf: (node: NodeName, snapshot: string): Promise<string> =>
      must(node, 'sh', '-c', 'cd "$1" && md5sum *', 'sh', `${SNAPSHOTS_DIR}/${snapshot}`),
    /** Replaces a large file in the volume, so that the next transfer has something to send. */
    async changeBlob(master: NodeName): Promise<void> {
      const script = 'rm -f "$1" && head -c 40M /dev/urandom > "$1"';
      await must(master, 'sh', '-c', script, 'sh', `/var/lib/buttervolume/volumes/${VOLUME}/blob`);
    },
    changeSource: () => laptop.write(APP, { release: `${++releases}\n` }),
    async remove(): Promise<void> {
      isWriting = false;
      await writer;
      await removeApp(APP);
      await laptop.remove();
    },
  };
}
