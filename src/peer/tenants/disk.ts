import type { Limits } from '../../access/people.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { keptRepository } from '../../docker/images/image-name.ts';
import { type Check, checks, error, type Finding, ok, together, warning } from '../../doctor/check.ts';
import { run } from '../../lib/command.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Fact } from '../../observed/facts.ts';

/** To measure is to read all folders of a volume: so now and then, in milliseconds. */
const EVERY = 60 * 60_000;

/** Of volumes with many files on a busy disk, in milliseconds. */
const MEASURE = 30 * 60_000;

/** From this share of a limit on people are told. */
const NEAR = 0.9;

const GIB = 1024 ** 3;

/** What a tenant has on this node, in bytes. */
interface Use {
  disk: number;
  images: number;
}

interface Measured {
  use: Use;
  limits: Limits;
}

export interface TenantDisks {
  /** Errors: `refused` where a tenant has more than his limits. */
  assertRoom(tenant: string, signal: AbortSignal): Promise<void>;
  /** What was measured last, for `covey status`. */
  checks: Check[];
  /** The same, for the tenants themselves. */
  measured(): Fact<'tenant'>[];
  /** Measures until the signal. */
  run(signal: AbortSignal): Promise<void>;
}

export function createTenantDisks(deps: {
  /** Tenant -> compose projects of his apps, by the records. */
  projects(): ReadonlyMap<string, readonly string[]>;
  limits(tenant: string, signal: AbortSignal): Promise<Limits>;
  containers(): readonly Pick<Container, 'project' | 'mounts'>[];
  engine: Pick<Engine, 'imageSizes' | 'writtenBytes'>;
  logger: Pick<Logger, 'warn'>;
}): TenantDisks {
  const { projects, limits, containers, engine, logger } = deps;
  let measured = new Map<string, Measured>();

  async function measure(tenant: string, signal: AbortSignal): Promise<Measured> {
    const own = projects().get(tenant) ?? [];
    const bounds = await limits(tenant, signal);
    const mounts = containers().flatMap((each) => (own.includes(each.project) ? each.mounts : []));
    const folders = new Set(
      mounts.flatMap(({ volume, writable, source }) => (volume && writable ? [source] : [])),
    );
    const sizes = new Map<string, number>();
    for (const project of own)
      for (const [id, size] of await engine.imageSizes(keptRepository(project), { signal }))
        sizes.set(id, size);
    let written = 0;
    if (bounds.disk !== undefined)
      for (const project of own)
        written += await engine.writtenBytes(project, { signal, timeoutMs: MEASURE });
    const use = {
      disk: bounds.disk === undefined ? 0 : written + (await bytesIn([...folders], signal)),
      images: [...sizes.values()].reduce((sum, size) => sum + size, 0),
    };
    return { use, limits: bounds };
  }

  return {
    async assertRoom(tenant, signal) {
      const isFull = (now: Measured) => judge(tenant, now).state === 'error';
      const last = measured.get(tenant);
      if (last && !isFull(last)) return;
      // He may have made room since, or is new here.
      const now = await measure(tenant, signal);
      measured.set(tenant, now);
      if (!isFull(now)) return;
      const { found, hint } = judge(tenant, now);
      throw new CoveyError('refused', `Cannot deploy an app of a tenant who is over quota: ${found}.`, {
        hint,
      });
    },

    checks: checks('Run `docker logs covey-peer` to see the cause.', {
      'disk of tenants': async () =>
        together(
          [...measured]
            .map(([tenant, each]) => judge(tenant, each))
            .concat(ok('all tenants are within their quotas')),
        ),
    }),

    measured: () =>
      [...measured].map(([tenant, { use }]) => ({
        tenant,
        diskBytes: use.disk,
        imageBytes: use.images,
      })),

    async run(signal) {
      while (!signal.aborted) {
        const found = new Map<string, Measured>();
        for (const tenant of projects().keys()) {
          try {
            found.set(tenant, await measure(tenant, signal));
          } catch (thrown) {
            if (signal.aborted) return;
            logger.warn(`Cannot measure the disk usage of tenant ${tenant}: ${asCoveyError(thrown).message}`);
          }
        }
        measured = found;
        await sleep(EVERY, signal);
      }
    },
  };
}

/** Exported for its test. */
export function judge(tenant: string, { use, limits }: Measured): Finding {
  const findings = (['disk', 'images'] as const).flatMap((kind) => {
    const limit = limits[kind];
    if (limit === undefined) return [];
    const what = kind === 'disk' ? 'volumes and containers' : 'images';
    const found = `the ${what} of ${tenant} use ${gib(use[kind])} of ${gib(limit)} GiB on this node`;
    if (use[kind] < limit * NEAR) return ok(found);
    const hint = `Free up space in the apps of ${tenant}, or raise the quota with \`covey user set\`.`;
    return use[kind] > limit ? error(found, hint) : warning(found, hint);
  });
  return together(findings);
}

const gib = (bytes: number): string => (bytes / GIB).toFixed(1);

/** What folders take on the disk together. Files that go meanwhile make `du` end with 1. */
async function bytesIn(folders: readonly string[], signal: AbortSignal): Promise<number> {
  if (folders.length === 0) return 0;
  const du = ['du', '--summarize', '--total', '--block-size=1', '--', ...folders];
  const { stdout } = await run('nice', ['-n', '19', ...du], { signal, accept: [0, 1], timeoutMs: MEASURE });
  // The last line has the total, also where there is nothing.
  return Number.parseInt(stdout.trimEnd().split('\n').at(-1) ?? '', 10);
}
