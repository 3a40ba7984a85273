import type { TenantLimits } from '../../access/people.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { retainedImageRepository } from '../../docker/images/image-name.ts';
import { formatSize } from '../../lib/bytes.ts';
import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../lib/check.ts';
import { backgroundEnvironment, runCommand } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Fact } from '../../observed/facts.ts';

/** A measurement reads every directory of a volume, so it runs rarely. */
const MEASURE_INTERVAL_MS = 60 * 60_000;

/** Allows for volumes with many files on a busy disk. */
const MEASURE_TIMEOUT_MS = 30 * 60_000;

/** The fraction of a quota at which the check reports a warning. */
const WARNING_FRACTION = 0.9;

interface Measurement {
  /** The tenant's disk usage on this node, in bytes. */
  use: { disk: number; images: number };
  limits: TenantLimits;
}

export interface TenantDisks {
  /** Errors: `refused` if the tenant exceeds a quota. */
  assertWithinQuota(tenant: string, signal: AbortSignal): Promise<void>;
  /**
   * Measures the free part of a tenant's disk quota. Returns undefined if there is no quota.
   * @param volumes directories that count even if no container mounts them
   */
  freeBytes(tenant: string, volumes: readonly string[], signal: AbortSignal): Promise<number | undefined>;
  /** The checks that report the latest measurements in `covey status`. */
  checks: Check[];
  /** Returns the latest measurements as facts, which the tenants themselves can see. */
  measured(): Fact<'tenant'>[];
  /** Measures periodically until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

export function createTenantDisks(deps: {
  /** Returns the compose projects of each tenant's apps, according to the records. */
  projects(): ReadonlyMap<string, readonly string[]>;
  limits(tenant: string, signal: AbortSignal): Promise<TenantLimits>;
  containers(): readonly Pick<Container, 'project' | 'mounts'>[];
  engine: Pick<Engine, 'imageSizes' | 'writtenBytes'>;
  logger: Pick<Logger, 'warn'>;
}): TenantDisks {
  const { projects, limits, containers, engine, logger } = deps;
  let measurements = new Map<string, Measurement>();

  async function measure(
    tenant: string,
    signal: AbortSignal,
    volumes: readonly string[] = [],
  ): Promise<Measurement> {
    const tenantProjects = projects().get(tenant) ?? [];
    const quotas = await limits(tenant, signal);
    const mounts = containers().flatMap((each) => (tenantProjects.includes(each.project) ? each.mounts : []));
    const directories = new Set(mounts.flatMap(({ volume, source }) => (volume ? [source] : [])));
    for (const directory of volumes) directories.add(directory);
    const sizes = new Map<string, number>();
    for (const project of tenantProjects)
      for (const [id, size] of await engine.imageSizes(retainedImageRepository(project), { signal }))
        sizes.set(id, size);
    let written = 0;
    if (quotas.disk !== undefined)
      for (const project of tenantProjects)
        written += await engine.writtenBytes(project, { signal, timeoutMs: MEASURE_TIMEOUT_MS });
    const use = {
      disk: quotas.disk === undefined ? 0 : written + (await diskUsageOf([...directories], signal)),
      images: [...sizes.values()].reduce((sum, size) => sum + size, 0),
    };
    return { use, limits: quotas };
  }

  return {
    async assertWithinQuota(tenant, signal) {
      const isOverQuota = (measurement: Measurement) => checkDiskQuota(tenant, measurement).state === 'error';
      const last = measurements.get(tenant);
      if (last && !isOverQuota(last)) return;
      // The tenant may have freed space since the last measurement, or may be new on this node.
      const measurement = await measure(tenant, signal);
      measurements.set(tenant, measurement);
      if (!isOverQuota(measurement)) return;
      const { found, hint } = checkDiskQuota(tenant, measurement);
      throw new CoveyError('refused', `Cannot deploy an app of a tenant who is over quota: ${found}.`, {
        hint,
      });
    },

    async freeBytes(tenant, volumes, signal) {
      const { disk } = await limits(tenant, signal);
      return disk === undefined ? undefined : disk - (await measure(tenant, signal, volumes)).use.disk;
    },

    checks: defineChecks('Run `docker logs covey-peer` to see the cause.', {
      'disk of tenants': async () =>
        combineFindings(
          [...measurements]
            .map(([tenant, each]) => checkDiskQuota(tenant, each))
            .concat(okFinding('all tenants are within their quotas')),
        ),
    }),

    measured: () =>
      [...measurements].map(([tenant, { use }]) => ({
        tenant,
        diskBytes: use.disk,
        imageBytes: use.images,
      })),

    async run(signal) {
      const measureAll = async () => {
        const latest = new Map<string, Measurement>();
        for (const tenant of projects().keys()) {
          try {
            latest.set(tenant, await measure(tenant, signal));
          } catch (thrown) {
            if (signal.aborted) return;
            logger.warn(`Cannot measure the disk usage of tenant ${tenant}: ${asCoveyError(thrown).message}`);
          }
        }
        measurements = latest;
      };
      await poll(measureAll, { intervalMs: MEASURE_INTERVAL_MS }, signal);
    },
  };
}

/** Compares a tenant's usage with the quotas. Exported for its test. */
export function checkDiskQuota(tenant: string, { use, limits }: Measurement): Finding {
  const findings = (['disk', 'images'] as const).flatMap((kind) => {
    const limit = limits[kind];
    if (limit === undefined) return [];
    const subject = kind === 'disk' ? 'volumes and containers' : 'images';
    const found = `the ${subject} of ${tenant} use ${formatSize(use[kind])} of ${formatSize(limit)} on this node`;
    if (use[kind] < limit * WARNING_FRACTION) return okFinding(found);
    const hint = `Free up space in the apps of ${tenant}, or raise the quota with \`covey user set ${tenant} ${kind === 'images' ? '--images' : '--disk'} SIZE\`.`;
    return use[kind] > limit ? errorFinding(found, hint) : warningFinding(found, hint);
  });
  return combineFindings(findings);
}

/**
 * Returns the total disk usage of the directories. `du` exits with 1 if files disappear while it
 * runs.
 */
export async function diskUsageOf(directories: readonly string[], signal: AbortSignal): Promise<number> {
  if (directories.length === 0) return 0;
  const args = ['--summarize', '--total', '--block-size=1', '--', ...directories];
  const { stdout } = await runCommand('du', args, {
    env: backgroundEnvironment,
    signal,
    accept: [0, 1],
    timeoutMs: MEASURE_TIMEOUT_MS,
  });
  // The last line always contains the total, even if the directories no longer exist.
  return Number.parseInt(stdout.trimEnd().split('\n').at(-1) ?? '', 10);
}
