import { join } from 'node:path';
import { z } from 'zod';
import { type Limits, limitsSchema } from '../../access/people.ts';
import { engineRequirements } from '../../app/definition/compose-keys.ts';
import { describeRelease, noLongerAllowedWarning } from '../../app/definition/describe.ts';
import { mountedPaths } from '../../app/outside.ts';
import { examineOwned } from '../../app/tenant/examine.ts';
import { formatRefusal, refusedTo } from '../../app/tenant/refusal.ts';
import { takesOf } from '../../app/tenant/takes.ts';
import { assertServiceJson } from '../../consul/service-rules.ts';
import { openCheckout } from '../../docker/compose/checkout.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import {
  dropOwnLines,
  filesAmong,
  readReleaseFile,
  readServiceJson,
} from '../../docker/compose/release-files.ts';
import { scriptService } from '../../docker/compose/script-inside.ts';
import type { Engine } from '../../docker/engine.ts';
import { exists } from '../../docker/folder.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningFields } from '../../lib/warnings.ts';
import { deployment, onNode } from './kind.ts';
import { checkPreview } from './preview-check.ts';

interface InspectDeps {
  compose: Compose;
  engine: Engine;
  /** The name of covey's volume driver. */
  driver: string;
}

/**
 * Reads the fetched release, and finds everything that is wrong with it; beside the release in the
 * folder `before`, if one is named, which runs there. Result: `releaseSchema`.
 */
export const inspect = onNode({
  schema: z.object({
    ...deployment,
    kind: z.literal('inspect'),
    commit: z.string(),
    before: z.string().optional(),
    /**
     * It ran already: what its sites and checks say was taken by the rules of its time. Absent: so
     * does the coordinator, which is older than the others.
     */
    isOld: z.boolean().optional(),
    /** Addresses of the cluster's nodes. */
    nodes: z.array(z.string()).optional(),
    /** Whose app it is, and what he may have. `ran`: this commit did, so it is only told. */
    owned: z
      .object({ name: z.string(), limits: limitsSchema, taken: z.array(z.string()), ran: z.boolean() })
      .optional(),
  }),
  run: async ({ compose, engine, driver }: InspectDeps, step, { signal }) => {
    const { folder, project, commit, before, owned, nodes, isOld = true } = step;
    const warnings = owned ? await judged(compose, { folder, project, driver, owned, signal }) : [];
    const serviceJson = await readServiceJson(folder);
    if (serviceJson !== undefined) assertServiceJson(serviceJson, { isOld });
    const onWarning = (warning: Problem) => void warnings.push(warning);
    const config = await compose.config(folder, project, { signal, onWarning });
    const release = describeRelease({
      config,
      before: before === undefined ? undefined : await readBefore(compose, before, project, signal),
      project,
      commit,
      folder,
      files: await filesAmong(mountedPaths(config)),
      driver,
      hasUpdateScript: await exists(join(folder, 'update.sh')),
      hasPostMigrateScript: await exists(join(folder, 'post_migrate.sh')),
      serviceJson: serviceJson ?? '',
      nodes,
      isOld,
    });
    const allProfiles = () => compose.config(folder, project, { signal, whole: true });
    warnings.push(...(await checkPreview({ folder, config: allProfiles, release, nodes })));
    warnings.push(...(await checkEngineVersion(engine, config, { isOld, signal })));
    const inspected = { ...release, ...warningFields([...readWarnings(release), ...warnings]) };
    if (!owned) return inspected;
    if (await hasScript(folder)) scriptService(config);
    return {
      ...inspected,
      takes: takesOf(config),
      takesBeside: takesOf(config, release.balanced?.services ?? []),
    };
  },
  undo: null,
});

/**
 * Refuses a new commit with keys that this node's Docker Engine would ignore or reject too late. A
 * commit that has already run gets warnings instead, so that it can still move and fail over.
 */
async function checkEngineVersion(
  engine: Engine,
  config: unknown,
  { isOld, signal }: { isOld: boolean; signal: AbortSignal },
): Promise<Problem[]> {
  const requirements = engineRequirements(config);
  if (requirements.length === 0) return [];
  const { version, api } = await engine.version({ signal });
  const unmet = requirements.filter((each) => each.api > Number(api.split('.')[1]));
  if (unmet.length === 0) return [];
  const message = `This node has Docker Engine ${version}, but ${unmet.map((each) => each.message).join('; ')}.`;
  const hint = 'Upgrade Docker on the node, or remove the key.';
  if (isOld) return [createWarning('engine-too-old', { message, fix: hint })];
  throw new CoveyError('refused', message, { hint });
}

/** Whether it has one that runs in a container, for which a service has to be known. */
async function hasScript(folder: string): Promise<boolean> {
  const texts = ['update.sh', 'post_migrate.sh'].map((name) => readReleaseFile(folder, name));
  return (await Promise.all(texts)).some((text) => text !== undefined);
}

/**
 * Checks a tenant's release, and returns warnings if it has already run.
 * @throws CoveyError `denied` with all that it may not have
 */
async function judged(
  compose: Compose,
  about: {
    folder: string;
    project: string;
    driver: string;
    owned: { name: string; limits: Limits; taken: string[]; ran: boolean };
    signal: AbortSignal;
  },
): Promise<Problem[]> {
  const { folder, project, driver, owned, signal } = about;
  const { name, limits, taken, ran } = owned;
  // Else a repository could bring the file that is read in the place of all others.
  await dropOwnLines(folder);
  const reading = openCheckout(folder, () => compose.config(folder, project, { signal, whole: true }));
  const { refusals } = await examineOwned(reading, { limits, project, folder, driver, taken });
  if (refusals.length > 0 && !ran) throw refusedTo(name, refusals);
  return refusals.map((refusal) => noLongerAllowedWarning(formatRefusal(refusal)));
}

/** Undefined where nobody can read it any more: then nothing is known of what has changed. */
async function readBefore(
  compose: Compose,
  folder: string,
  project: string,
  signal: AbortSignal,
): Promise<unknown> {
  try {
    return await compose.config(folder, project, { signal });
  } catch {
    signal.throwIfAborted();
    return undefined; // the new release can do without
  }
}
