import { readFile } from 'node:fs/promises';
import { run } from '../../lab/run.ts';
import { cpuOf, cpuOfContainer } from '../routes/process.ts';
import { measureRequestRate, PROXY_WORKLOADS, type ProxyWorkload } from './load.ts';
import type { BenchSite } from './site.ts';
import type { ProxyVariant } from './variants.ts';

/** The result of one variant in one round. */
export interface ProxySample {
  requestsPerSecond: number;
  /** The CPU time per request in microseconds, in the order of `PROXY_CPU_COLUMNS`. */
  cpu: number[];
}

export const PROXY_CPU_COLUMNS = ['HAProxy', 'TLS proxy', 'Docker logs', 'App'];

/** Measures every variant once per round, in rotating order, after a warm-up. */
export async function measureProxies(
  site: BenchSite,
  variants: readonly ProxyVariant[],
  { workload, rounds, requests }: { workload: ProxyWorkload; rounds: number; requests: number },
  signal: AbortSignal,
): Promise<Map<ProxyVariant['name'], ProxySample[]>> {
  const count = Math.round(requests * PROXY_WORKLOADS[workload].share);
  for (const { address } of variants)
    await measureRequestRate(address, workload, Math.ceil(count / 3), signal);
  const samples = new Map(variants.map(({ name }) => [name, [] as ProxySample[]]));
  for (let round = 0; round < rounds; round++) {
    const first = round % variants.length;
    for (const variant of [...variants.slice(first), ...variants.slice(0, first)]) {
      const before = await cpuSeconds(site, variant);
      const requestsPerSecond = await measureRequestRate(variant.address, workload, count, signal);
      const after = await cpuSeconds(site, variant);
      const cpu = after.map((total, index) => ((total - (before[index] ?? 0)) / count) * 1e6);
      samples.get(variant.name)?.push({ requestsPerSecond, cpu });
    }
  }
  return samples;
}

const cpuSeconds = ({ container }: BenchSite, { haproxy, proxy }: ProxyVariant): Promise<number[]> =>
  Promise.all([
    haproxy ? cpuOfContainer(haproxy) : 0,
    cpuOfContainer(proxy),
    cpuOfLogging(proxy),
    cpuOfContainer(container),
  ]);

/** Returns the CPU seconds of the processes that store a container's output: its shim and dockerd. */
async function cpuOfLogging(container: string): Promise<number> {
  const pid = await run(['docker', 'inspect', '--format', '{{.State.Pid}}', container]);
  const shim = /^PPid:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'utf8'))?.[1];
  const dockerd = await readFile('/var/run/docker.pid', 'utf8');
  return (await cpuOf(Number(shim))) + (await cpuOf(Number(dockerd)));
}
