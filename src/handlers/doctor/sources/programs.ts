import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { basename } from 'node:path';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import type { Config } from '../../../config/schema.ts';
import { probeConsulExposure } from '../../../consul/exposure.ts';
import { consulLeaderAddress } from '../../../consul/members.ts';
import { readDockerDisk } from '../../../docker/disk.ts';
import type { Container } from '../../../docker/engine.ts';
import { findAmbiguousServiceNames } from '../../../docker/scoped-names.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { readIfExists } from '../../../lib/files.ts';
import { withOutput } from '../../../lib/output-block.ts';
import { appOfReleaseName } from '../../../lib/release-names.ts';
import {
  HAPROXY_DIGEST_PREFIX,
  haproxyConfigDigest,
  readLiveHaproxyDigest,
} from '../../../proxy/haproxy/haproxy.ts';
import { createHaproxyCommand } from '../../../proxy/haproxy/runtime.ts';
import { proxyPathsOf } from '../../../proxy/paths.ts';
import { driverSocketPath } from '../../../volumes/driver.ts';
import type { ConsulSource } from '../checks/consul.ts';
import type { DockerSource } from '../checks/docker.ts';
import type { PeerSource } from '../checks/peers.ts';
import type { CaddySource, HaproxySource } from '../checks/proxies.ts';
import type { NodeCheckDeps } from './deps.ts';

type Deps = Pick<NodeCheckDeps, 'config' | 'engine'>;

const activationSchema = z.object({ Implements: z.array(z.string()).default([]) });

const networkListSchema = z.array(
  z.object({
    Name: z.string(),
    Driver: z.string(),
    Internal: z.boolean(),
    Options: z.record(z.string(), z.string()).nullish(),
  }),
);
const DEFAULT_MTU = 1500;

export function createDockerSource({
  config,
  engine,
  compose,
}: Deps & Pick<NodeCheckDeps, 'compose'>): DockerSource {
  const { haproxyContainer } = config;
  const { name: driver, pluginDir } = config.driver;
  return {
    network: CLUSTER_NETWORK,
    haproxyContainer,
    driver,
    version: (signal) => engine.version({ signal }),
    composeVersion: (signal) => compose.version({ signal }),
    networkExists: async (signal) => (await engine.networks({ signal })).includes(CLUSTER_NETWORK),
    disk: async (signal) => {
      const { available: free, ...disk } = await readDockerDisk(engine, signal);
      return { ...disk, free };
    },
    networkProblem: (signal) => engine.networkProblem([{}], { signal }),
    storage: (signal) => engine.storage({ signal }),
    networkMtus: async (signal) => {
      const response = await requestOverSocket(
        config.docker.socket,
        { method: 'GET', path: '/networks' },
        signal,
      );
      // The check of address pools creates a network named covey-try-… at the same time.
      const bridges = networkListSchema
        .parse(JSON.parse(response))
        .filter(
          ({ Name, Driver, Internal }) => Driver === 'bridge' && !Internal && !Name.startsWith('covey-try-'),
        );
      return new Map(
        bridges.map(({ Name, Options }) => [
          Name,
          Number(Options?.['com.docker.network.driver.mtu'] ?? DEFAULT_MTU),
        ]),
      );
    },
    haproxyOnHost: async (signal) => (await engine.container(haproxyContainer, { signal }))?.hostNetwork,
    driverKinds: async (signal) => {
      const call = { method: 'POST', path: '/Plugin.Activate' } as const;
      const response = await requestOverSocket(driverSocketPath(driver, pluginDir), call, signal);
      return activationSchema.parse(JSON.parse(response)).Implements;
    },
  };
}

interface ServiceNameDeps {
  config: Pick<Config, 'deploy'>;
  engine: { containers(options: { signal: AbortSignal }): Promise<readonly Container[]> };
}

/**
 * Returns the source for `serviceNameChecks`. It covers only the compose projects in the deploy
 * directory.
 */
export const createServiceNameSource =
  ({ config, engine }: ServiceNameDeps) =>
  async (signal: AbortSignal) =>
    findAmbiguousServiceNames(await engine.containers({ signal }))
      .filter(({ workingDir }) => workingDir.startsWith(`${config.deploy}/`))
      .map(({ workingDir, ...each }) => {
        const directory = basename(workingDir);
        return { ...each, app: appOfReleaseName(directory) ?? directory };
      });

export function createHaproxySource({ config, engine }: Deps): HaproxySource {
  const { node, haproxyContainer: container } = config;
  const paths = proxyPathsOf(config);
  const runtime = createHaproxyCommand(paths.haproxy.socket);
  const master = createHaproxyCommand(paths.master);
  return {
    node,
    container,
    state: async (signal) => (await engine.container(container, { signal }))?.state,
    live: async (signal) => {
      // Unlike the worker, the master process does not close the connection without `quit`.
      const masterProbe = master('show proc; quit', signal);
      const [live] = await Promise.all([readLiveHaproxyDigest(runtime, signal), masterProbe]);
      return live;
    },
    disk: async () => configDigests((await readIfExists(paths.config)) ?? ''),
  };
}

export function createCaddySource({ config, engine }: Deps): CaddySource {
  const { caddyContainer: container } = config;
  const { admin } = proxyPathsOf(config).caddy;
  const execInCaddy = async (argv: readonly string[], signal: AbortSignal): Promise<string> => {
    const { exitCode, stdout, stderr } = await engine.exec(container, argv, { signal });
    if (exitCode === 0) return stdout.trim();
    throw new CoveyError(
      'failed',
      withOutput(`\`${argv.join(' ')}\` in ${container} exited with status ${exitCode}.`, stderr),
    );
  };
  return {
    container,
    state: async (signal) => (await engine.container(container, { signal }))?.state,
    admin: async (signal) => {
      await requestOverSocket(admin, { method: 'GET', path: '/config/admin' }, signal);
    },
    version: async (signal) => (await execInCaddy(['caddy', 'version'], signal)).split(' ')[0] ?? '',
    modules: async (signal) => (await execInCaddy(['caddy', 'list-modules'], signal)).split(/\s+/),
  };
}

/**
 * Returns the digest that a haproxy.cfg declares (`declared`) and its actual digest (`actual`), or
 * undefined if the peer did not write the file.
 */
function configDigests(text: string): { declared: string; actual: string } | undefined {
  const [line, declared] =
    new RegExp(`^ +description ${HAPROXY_DIGEST_PREFIX}(\\w+)\n`, 'm').exec(text) ?? [];
  if (line === undefined || declared === undefined) return undefined;
  return { declared, actual: haproxyConfigDigest(text.replace(line, '')) };
}

/**
 * Sends an HTTP request over a unix socket and returns the response body. Errors: `unavailable`, or
 * `failed` for a status of 300 or above.
 */
export async function requestOverSocket(
  socketPath: string,
  { method, path }: { method: 'GET' | 'POST'; path: string },
  signal: AbortSignal,
): Promise<string> {
  // Caddy expects an empty Host header on a unix socket.
  const call = request({ socketPath, agent: false, method, path, headers: { host: '' }, signal });
  call.on('error', () => undefined); // `once` below throws any error that precedes the response.
  call.end();
  try {
    const [response] = (await once(call, 'response')) as [IncomingMessage];
    const body = await text(response);
    if ((response.statusCode ?? 500) < 300) return body;
    throw new CoveyError('failed', `${socketPath} responded to ${path} with status ${response.statusCode}.`);
  } catch (cause) {
    if (cause instanceof CoveyError) throw cause;
    throw new CoveyError('unavailable', `No response on socket ${socketPath}.`, { cause });
  }
}

export function createConsulSource({
  config: { node, address, insecure, consul: api },
  consul: client,
  members,
}: Pick<NodeCheckDeps, 'config' | 'consul' | 'members'>): ConsulSource {
  return {
    node,
    address,
    leader: (signal) => consulLeaderAddress(client, signal),
    self: (signal) => members.self(signal),
    members: (signal) => members.list(signal),
    doors: (signal) => probeConsulExposure(client, api, signal),
    insecure,
  };
}

export function createPeerSource({
  config,
  members,
  peer,
}: Pick<NodeCheckDeps, 'config' | 'members' | 'peer'>): PeerSource {
  return {
    port: config.listen.port,
    others: async (signal) => {
      const alive = (await members.list(signal)).filter(({ state }) => state === 'alive');
      return alive.map(({ name }) => name).filter((name) => name !== config.node);
    },
    time: async (node, signal) => (await peer(node).Hello({}, { signal })).timeMs,
  };
}
