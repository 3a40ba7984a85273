import { Counter, collectDefaultMetrics, type Registry } from 'prom-client';
import { sleep } from '../../lib/sleep.ts';

const LAG_SAMPLE_INTERVAL_MS = 10;

/**
 * Adds the metrics of the Node.js process: CPU, memory, garbage collection and event loop lag. They
 * start with the first scrape, because sampling the lag wakes the process 100 times per second.
 */
export function addProcessMetrics(registry: Registry): void {
  const scrape = registry.metrics.bind(registry);
  let started: Promise<void> | undefined;
  registry.metrics = async () => {
    started ??= startCollecting(registry);
    await started;
    return await scrape();
  };
}

async function startCollecting(registry: Registry): Promise<void> {
  const { user, system } = process.cpuUsage();
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_SAMPLE_INTERVAL_MS });
  // The library counts CPU time only from now on.
  for (const [name, microseconds] of Object.entries({
    cpu_user: user,
    cpu_system: system,
    cpu: user + system,
  })) {
    const counter = registry.getSingleMetric(`process_${name}_seconds_total`);
    if (counter instanceof Counter) counter.inc(microseconds / 1e6);
  }
  // The lag has no value until the sampler has run twice.
  for (let run = 0; run < 3; run++) await sleep(LAG_SAMPLE_INTERVAL_MS);
}
