import { join } from 'node:path';
import { z } from 'zod';
import { limitsSchema, type TenantLimits } from '../../access/people.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { engineRequirements } from '../../app/definition/compose-keys.ts';
import {
  describeRelease,
  noLongerAllowedWarning,
  type ReleaseSource,
} from '../../app/definition/describe.ts';
import { mountedPaths } from '../../app/outside-resources.ts';
import type { Release } from '../../app/release.ts';
import { referencedHostPaths } from '../../app/tenant/policy.ts';
import { resourceTotalsOf } from '../../app/tenant/resources.ts';
import { validateTenantRelease } from '../../app/tenant/validate.ts';
import { formatPolicyViolation, policyViolationError } from '../../app/tenant/violation.ts';
import { assertServiceJson } from '../../consul/service-rules.ts';
import { findEscapingPaths, openCheckout } from '../../docker/compose/checkout.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { readPreviewMarker } from '../../docker/compose/preview.ts';
import {
  findFilePaths,
  readReleaseFile,
  readServiceJson,
  unpinRelease,
} from '../../docker/compose/release-files.ts';
import { findScriptService } from '../../docker/compose/script-inside.ts';
import { clearSourceCache } from '../../docker/compose/source-cache.ts';
import { withoutDataFileMounts } from '../../docker/data-file-links.ts';
import type { Engine } from '../../docker/engine.ts';
import { liveEndpoints } from '../../docker/preview/endpoints.ts';
import { PREVIEW_NOTES, previewNotesSchema } from '../../docker/preview/model.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { exists } from '../../lib/release-dirs.ts';
import { createWarning, readWarnings, warningFields } from '../../lib/warnings.ts';
import { foreignTargetsIn } from '../../render/caddyfile/confinement.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';

interface InspectDeps {
  compose: Compose;
  engine: Engine;
  /** The name of covey's volume driver. */
  driver: string;
}

/**
 * Reads and validates the fetched release. If `before` is set, the release is also compared with
 * the running release in that directory. Result: `releaseSchema`.
 */
export const inspectStep = defineNodeStep({
  schema: z.object({
    ...releaseLocationFields,
    kind: z.literal('inspect'),
    commit: z.string(),
    before: z.string().optional(),
    /**
     * The commit has already run, so its sites and checks are validated by the rules under which
     * they were accepted. Absent in journals of earlier versions, which means true.
     */
    isOld: z.boolean().optional(),
    /** Problems with the settings stay in the summary, and do not fail the step. */
    listsProblems: z.boolean().optional(),
    /** The addresses of the cluster's nodes. */
    nodes: z.array(z.string()).optional(),
    /**
     * The app's tenant and their limits. `taken` lists the container names of other owners' apps.
     * If the commit has already run (`ran`), violations are only warnings.
     */
    owned: z
      .object({ name: z.string(), limits: limitsSchema, taken: z.array(z.string()), ran: z.boolean() })
      .optional(),
  }),
  loadsSource: true,
  run: async ({ compose, engine, driver }: InspectDeps, step, { signal }) => {
    const { folder, project, commit, before, owned, nodes, isOld = true } = step;
    // Validate the files as they are now. The later steps then use exactly this model.
    clearSourceCache();
    const warnings = owned
      ? await checkTenantPolicy(compose, { releaseDir: folder, project, driver, owned, signal })
      : [];
    const serviceJson = await readServiceJson(folder);
    if (serviceJson !== undefined) assertServiceJson(serviceJson, { isOld });
    const onWarning = (warning: Problem) => void warnings.push(warning);
    const [config, previous] = await Promise.all([
      compose.config(folder, project, { signal, onWarning }),
      before === undefined ? undefined : readPreviousRelease(compose, before, project, signal),
    ]);
    const preview = await readPreviewMarker(folder);
    const release = describeRelease({
      config,
      ...previous,
      project,
      commit,
      releaseDir: folder,
      files: await findFilePaths(mountedPaths(config)),
      driver,
      isPreview: preview !== undefined,
      hasUpdateScript: await exists(join(folder, 'update.sh')),
      hasPostMigrateScript: await exists(join(folder, 'post_migrate.sh')),
      serviceJson: serviceJson ?? '',
      nodes,
      isOld,
    });
    if (!step.listsProblems) warnings.push(...checkSettingsProblems(release.summary?.problems ?? [], isOld));
    const allProfiles = () => compose.config(folder, project, { signal, allProfiles: true });
    warnings.push(...(await checkPreview({ releaseDir: folder, config: allProfiles, release, nodes })));
    warnings.push(...(await checkEngineVersion(engine, config, { isOld, signal })));
    // The release of a kept rehearsal cannot get a domain.
    const described = readWarnings(release).filter(
      ({ reason }) => !preview?.isRehearsal || reason !== 'no-routes',
    );
    const inspected = { ...release, ...warningFields([...described, ...warnings]) };
    if (!owned) return inspected;
    if (await hasScript(folder)) findScriptService(config);
    return {
      ...inspected,
      takes: resourceTotalsOf(config),
      takesBeside: resourceTotalsOf(config, release.balanced?.services ?? []),
    };
  },
  undo: null,
});

/**
 * Returns the problems with an app's settings as warnings if the release has already run.
 * @throws CoveyError `invalid` with all problems otherwise
 */
function checkSettingsProblems(problems: readonly string[], isOld: boolean): Problem[] {
  if (isOld || problems.length === 0) return problems.map(noLongerAllowedWarning);
  const list = problems.map((problem) => `\n- ${problem}`).join('');
  const message =
    problems.length === 1 ? problems.join('') : `The app has ${problems.length} problems:${list}`;
  throw new CoveyError('invalid', message, {
    hint: 'Change the settings with the flags of `covey up` or under `x-covey`, and deploy again.',
  });
}

/**
 * Refuses a new commit with keys that this node's Docker Engine would ignore or reject too late. A
 * commit that has already run gets warnings instead, so that it can still move and fail over.
 */
async function checkEngineVersion(
  engine: Engine,
  config: ProjectModel,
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

/** Returns whether the release has a script. A tenant's script needs a service to run in. */
async function hasScript(releaseDir: string): Promise<boolean> {
  const texts = ['update.sh', 'post_migrate.sh'].map((name) => readReleaseFile(releaseDir, name));
  return (await Promise.all(texts)).some((text) => text !== undefined);
}

/**
 * Validates a tenant's release. Returns the violations as warnings if it has already run.
 * @throws CoveyError `denied` with all violations
 */
async function checkTenantPolicy(
  compose: Compose,
  options: {
    releaseDir: string;
    project: string;
    driver: string;
    owned: { name: string; limits: TenantLimits; taken: string[]; ran: boolean };
    signal: AbortSignal;
  },
): Promise<Problem[]> {
  const { releaseDir, project, driver, owned, signal } = options;
  const { name, limits, taken, ran } = owned;
  // Otherwise a repository could supply the pinned file, which Compose reads instead of all others.
  await unpinRelease(releaseDir);
  const config = () => compose.config(releaseDir, project, { signal, allProfiles: true });
  const checkout = { ...openCheckout(releaseDir), config };
  const { refusals } = await validateTenantRelease(checkout, { limits, project, releaseDir, driver, taken });
  if (refusals.length > 0 && !ran) throw policyViolationError(name, refusals);
  return refusals.map((refusal) => noLongerAllowedWarning(formatPolicyViolation(refusal)));
}

/**
 * Returns the running release's compose model and its redactor, or undefined if it can no longer be
 * read. The changes are then unknown.
 */
async function readPreviousRelease(
  compose: Compose,
  releaseDir: string,
  project: string,
  signal: AbortSignal,
): Promise<Pick<ReleaseSource, 'before' | 'redactBefore'> | undefined> {
  try {
    const [before, redactBefore] = await Promise.all([
      compose.config(releaseDir, project, { signal }),
      compose.redactor(releaseDir, project, { signal }),
    ]);
    return { before, redactBefore };
  } catch {
    signal.throwIfAborted();
    return undefined; // The new release can be deployed without the comparison.
  }
}

/**
 * Checks that a preview cannot reach live data, and returns warnings about what it runs without.
 * Returns nothing for other releases, and for a preview that is already pinned.
 * @param options.config the release's compose model, with the services of all profiles
 * @param options.nodes addresses of the cluster's nodes
 * @throws CoveyError `refused` with everything that cannot be isolated
 */
export async function checkPreview(options: {
  releaseDir: string;
  config: () => Promise<ProjectModel>;
  release: Pick<Release, 'caddyfile' | 'containers'>;
  nodes: readonly string[] | undefined;
}): Promise<Problem[]> {
  const { releaseDir, config, release, nodes = [] } = options;
  const preview = await readPreviewMarker(releaseDir);
  if (preview === undefined) return [];
  const model = await config();
  if (model[PREVIEW_NOTES] === undefined) return [];
  const notes = previewNotesSchema.parse(model[PREVIEW_NOTES]);
  const links = await withoutDataFileMounts(
    releaseDir,
    await findEscapingPaths(releaseDir, referencedHostPaths(model)),
  );
  const refusals = [
    ...notes.refusals,
    ...links.map((path) => `.${path.slice(releaseDir.length)} is a symbolic link out of the repository`),
    ...(preview.offline ? [] : liveEndpoints(model, notes, nodes)),
    // Caddy reaches every app on the node, so the preview's site would serve, and write to, these targets.
    ...foreignTargetsIn(release.caddyfile, Object.values(release.containers)).map(
      (target) => `CADDYFILE sends requests to ${target}, outside the preview`,
    ),
    ...(await scriptsUsing(releaseDir, notes.liveNames)),
  ];
  if (refusals.length === 0)
    return [...(preview.offline && !preview.isRehearsal ? [offlineWarning()] : []), ...notes.warnings];
  throw new CoveyError('refused', `The preview could reach live data: ${refusals.join('; ')}.`, {
    hint: 'Remove or change these settings in the branch, and address services by their service names. A variable without a value can be set for the preview alone with `covey secret set REPO NAME --branch BRANCH`.',
  });
}

const offlineWarning = (): Problem =>
  createWarning('preview-offline', {
    message: 'The preview has no outbound network, so it fails if it needs an external service to start.',
    fix: 'List such hosts in `x-covey.rehearsal.allow-hosts`, or create the preview with `--online`.',
  });

/** These scripts run on the node, where `docker exec NAME` finds the live app's container. */
async function scriptsUsing(releaseDir: string, liveNames: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const script of ['update.sh', 'post_migrate.sh']) {
    const text = ((await readReleaseFile(releaseDir, script)) ?? '').replaceAll('\\\n', ' ');
    const commands = text.match(/^[^#\n]*\bdocker[ \t]+(?!compose\b).*/gm) ?? [];
    const words = new Set(commands.flatMap((command) => command.split(/[^\w.-]+/)));
    for (const name of liveNames.filter((each) => words.has(each)))
      found.push(`${script} runs \`docker\` on the live app's ${name} (use \`docker compose\`)`);
  }
  return found;
}
