import type { Container, Engine } from '../../../docker/engine.ts';
import { isProbeNetwork } from '../../../docker/networks.ts';
import type { HostProbe, HostReadyDeps } from '../../../engine/actions/host-ready.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';

/** A host's routes can make a subnet unavailable without any change to Docker's networks. */
const PROBE_VALID_MS = 10 * MINUTE_MS;

export interface NodeReading extends HostReadyDeps {
  engine: HostReadyDeps['engine'] & Pick<Engine, 'freeSubnets'>;
}

/**
 * Returns a function that starts a reading of this node. A reading makes each query only once, so
 * that checking many apps costs little more than checking one. The probe of a network creates one,
 * so its success stays valid across readings until the node's networks change.
 */
export function createNodeReadings(deps: {
  engine: Omit<NodeReading['engine'], 'containers'>;
  host: HostProbe;
  containers(): readonly Container[];
}): (signal: AbortSignal) => NodeReading {
  const { engine, host } = deps;
  const passed = new Map<string, { networks: string; at: number }>();

  return (signal) => {
    const results = new Map<string, Promise<unknown>>();
    const once = <T>(key: string, query: () => Promise<T>): Promise<T> => {
      if (!results.has(key)) results.set(key, query());
      return results.get(key) as Promise<T>;
    };
    const networks = () => once('networks', () => engine.networks({ signal }));

    const probe: Engine['networkProblem'] = (specs) => {
      const key = JSON.stringify(specs.map(({ subnets, ipv6 }) => [subnets, ipv6]));
      return once(`probe ${key}`, async () => {
        const current = (await networks()).filter((name) => !isProbeNetwork(name));
        const state = { networks: current.toSorted().join(' '), at: performance.now() };
        for (const [each, { networks: earlier, at }] of passed)
          if (earlier !== state.networks || state.at - at > PROBE_VALID_MS) passed.delete(each);
        if (passed.has(key)) return undefined;
        const problem = await engine.networkProblem(specs, { signal });
        if (problem === undefined) passed.set(key, state);
        return problem;
      });
    };

    return {
      engine: {
        networks,
        networkProblem: probe,
        containers: async ({ project } = {}) =>
          deps.containers().filter((each) => project === undefined || each.project === project),
        freeSubnets: ({ hasFixedRange = false } = {}) =>
          once(`subnets ${hasFixedRange}`, () => engine.freeSubnets({ hasFixedRange, signal })),
        hasHostPath: (path) => once(`path ${path}`, () => engine.hasHostPath(path, { signal })),
        isInSwarm: () => once('swarm', () => engine.isInSwarm({ signal })),
        publishedPorts: () => once('ports', () => engine.publishedPorts({ signal })),
        volumes: () => once('volumes', () => engine.volumes({ signal })),
      },
      host: {
        ...host,
        dockerDisk: () => once('disk', host.dockerDisk),
        haproxySockets: () => once('haproxy', () => host.haproxySockets(signal)),
        listeners: () => once('listeners', host.listeners),
      },
    };
  };
}
