import { mkdir, writeFile } from 'node:fs/promises';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Cleanup } from './cleanup.ts';
import { startHaproxy } from './containers.ts';
import { waitForResponse } from './http.ts';
import { requestsPerSecond } from './load.ts';
import { cpuOfContainer } from './process.ts';
import { hosts, type Variant, type VariantName, variants } from './variants.ts';

/** The requests per second, and HAProxy's CPU time per request in microseconds. */
export interface Throughput {
  rate: number;
  cpu: number;
}

const BODY = 'answer';

/** Measures every variant in each round, in rotating order, after one warm-up round. */
export async function measureThroughput(
  directory: string,
  { domains, rounds, seconds }: { domains: number; rounds: number; seconds: number },
  cleanup: Cleanup,
  signal: AbortSignal,
): Promise<Record<VariantName, Throughput[]>> {
  const paths = (name: VariantName) => {
    const own = join(directory, name.replace(' ', '-'));
    return {
      directory: own,
      map: join(own, 'domains.map'),
      backendSocket: join(directory, 'answer/answer.sock'),
    };
  };
  const { backendSocket } = paths('covey');
  // Reserve the first core for the measured HAProxy, at least among this program's containers.
  const backendCpu = Math.min(1, cpus().length - 1);
  const config = backendConfig(backendSocket);
  await startHaproxy(
    { name: 'answer', directory: join(directory, 'answer'), config },
    ['--cpuset-cpus', `${backendCpu}`],
    cleanup,
  );
  const all = variants(domains, paths);
  const requestHosts = hosts(all[0]?.map ?? '');
  const started = [];
  for (const variant of all) started.push(await start(variant));
  const results: Record<VariantName, Throughput[]> = { covey: [], 'bare map': [], chain: [] };
  for (let round = 0; round <= rounds; round++) {
    const turn = round % started.length;
    for (const { name, container, address } of [...started.slice(turn), ...started.slice(0, turn)]) {
      // Let the kernel finish the previous variant's work, so that it is not measured here.
      await pause(200, undefined, { signal });
      const before = await cpuOfContainer(container);
      const { rate, answered } = await requestsPerSecond(
        { address, hosts: requestHosts, body: BODY, seconds },
        signal,
      );
      const cpu = (((await cpuOfContainer(container)) - before) / answered) * 1e6;
      if (round > 0) results[name].push({ rate, cpu });
    }
  }
  return results;

  async function start({ name, config: text, map }: Variant) {
    const own = paths(name);
    await mkdir(own.directory, { recursive: true });
    await writeFile(own.map, map);
    const { name: container, address } = await startHaproxy(
      { name: name.replace(' ', '-'), directory: own.directory, config: text },
      ['--cpuset-cpus', '0', '--volume', `${join(directory, 'answer')}:${join(directory, 'answer')}`],
      cleanup,
    );
    await waitForResponse({ address, host: requestHosts.at(-1) ?? '' }, BODY, { signal });
    return { name, container, address };
  }
}

/** Returns the configuration of the backend that all variants share. */
function backendConfig(socket: string): string {
  return `defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m

frontend answer
    bind unix@${socket} accept-proxy mode 666
    http-request return status 200 content-type text/plain string ${BODY}
`;
}
