// The measured process: a complete peer that counts its calls and takes commands from its parent.
import { subscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { loadNodeConfig } from '../../src/config/load.ts';
import { createLogger } from '../../src/lib/logger.ts';
import { startCore } from '../../src/peer/core.ts';
import { createFeatures } from '../../src/peer/peer.ts';
import { runPeer } from '../../src/peer/run.ts';

/** The work of the peer. `cpuMs` excludes the commands that it runs. */
export type PeerWork = Record<'cpuMs' | 'consul' | 'docker' | 'peers' | 'commands', number>;

/** The response to each command is the work since the start. */
export type PeerCommand = 'count' | 'reconcile';

const calls = { consul: 0, docker: 0, peers: 0, commands: 0 };
const nodeConfig = loadNodeConfig();
subscribe('http.client.request.start', (message) => {
  const { request } = message as { request: ClientRequest & { socketPath?: string } };
  if (request.socketPath === nodeConfig.config.docker.socket) calls.docker += 1;
  else if (request.path.startsWith('/v1/')) calls.consul += 1;
});
subscribe('http2.client.stream.start', () => calls.peers++);
subscribe('child_process', () => calls.commands++);
process.once('disconnect', () => process.exit());

const core = await startCore(nodeConfig, createLogger({ level: 'warn' }));
await runPeer(core, await createFeatures(core));

function reportWork(): void {
  const { user, system } = process.cpuUsage();
  process.send?.({ ...calls, cpuMs: (user + system) / 1000 } satisfies PeerWork);
}

process.on('message', (command: PeerCommand) => {
  if (command === 'reconcile') core.watched.apps.set();
  reportWork();
});
reportWork();
