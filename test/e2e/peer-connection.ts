import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lab from '../../lab/lab.ts';
import { connectToPeer as connect, type PeerConnection } from '../../src/rpc/connection.ts';
import { loadTls } from '../../src/rpc/tls.ts';
import { must, type NodeName } from './support.ts';

/**
 * Connects to a machine's peer from the test process, with that node's certificate. Use it for
 * events that are over before a CLI process could start.
 */
export async function connectToPeer(node: NodeName): Promise<PeerConnection> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-e2e-'));
  try {
    const read = async (name: string) => {
      const path = join(directory, name);
      await writeFile(path, await must(node, 'cat', `/etc/covey/tls/${name}`), { mode: 0o600 });
      return path;
    };
    const paths = { ca: await read('ca.pem'), cert: await read('node.pem'), key: await read('node.key') };
    const host = await lab.address(node);
    return connect({ host, port: 7700, name: node }, { tls: await loadTls(paths) });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
