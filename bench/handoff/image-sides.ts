import { once } from 'node:events';
import { createDockerEngine } from '../../src/docker/engine.ts';
import { startImageTransfers } from '../../src/handlers/images/image-transfers.ts';
import { listenOnPeerPort } from '../../src/rpc/listener.ts';
import { loadNodeTls, logger, peakMemory, print } from './sides.ts';

// The two nodes of an image transfer. Each runs in its own process.

/**
 * The duration of one image transfer. `sent` has the bytes that the receiver reports and its peak
 * memory in MiB.
 */
export interface ImageReport {
  seconds: number;
  sent?: { bytes: number; memory: number };
}

const engineAt = (host: string) => createDockerEngine({ socket: host.replace('unix://', '') });

/** Runs the node that has the images. Prints its port, and exits when standard input closes. */
export async function imageSourceSide(directory: string, host: string): Promise<void> {
  const tls = await loadNodeTls(directory, 'node1');
  const address = async () => undefined;
  const transfers = startImageTransfers({ engine: engineAt(host), port: 0, address, tls, logger });
  const { protocols } = transfers;
  const onGrpc = (socket: { destroy(): unknown }) => void socket.destroy();
  const listener = await listenOnPeerPort({ host: '127.0.0.1', port: 0, tls, logger, onGrpc, protocols });
  print(`${listener.port}`);
  await once(process.stdin.resume(), 'end');
  listener.close();
  await transfers.close();
}

/** Runs the node that fetches an image. Prints an `ImageReport`. */
export async function imageFetchSide(
  directory: string,
  host: string,
  port: number,
  name: string,
): Promise<void> {
  const tls = await loadNodeTls(directory, 'node2');
  const address = async () => '127.0.0.1';
  const transfers = startImageTransfers({ engine: engineAt(host), port, address, tls, logger });
  const startedAt = performance.now();
  const { signal } = new AbortController();
  const { bytes } = await transfers.take('node1', [name], { signal, report: () => undefined });
  const seconds = (performance.now() - startedAt) / 1000;
  const report: ImageReport = { seconds, sent: { bytes, memory: await peakMemory() } };
  print(JSON.stringify(report));
  await transfers.close();
}
