import { foreignUpstreams } from '../../app/definition/preview-upstreams.ts';
import type { Release } from '../../app/release.ts';
import { referencedHostPaths } from '../../app/tenant/policy.ts';
import { findEscapingPaths } from '../../docker/compose/checkout.ts';
import { readPreviewHosts } from '../../docker/compose/preview.ts';
import { readReleaseFile } from '../../docker/compose/release-files.ts';
import { withoutDataFileMounts } from '../../docker/data-file-links.ts';
import { liveEndpoints } from '../../docker/preview/endpoints.ts';
import { PREVIEW_NOTES, previewModelSchema, previewNotesSchema } from '../../docker/preview/model.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';

/**
 * Checks that a preview cannot reach live data, and returns warnings about what it runs without.
 * Returns nothing for other releases, and for a preview that is already pinned.
 * @param options.config the release's compose model, with the services of all profiles
 * @param options.nodes addresses of the cluster's nodes
 * @throws CoveyError `refused` with everything that cannot be isolated
 */
export async function checkPreview(options: {
  releaseDir: string;
  config: () => Promise<unknown>;
  release: Pick<Release, 'caddyfile' | 'containers'>;
  nodes: readonly string[] | undefined;
}): Promise<Problem[]> {
  const { releaseDir, config, release, nodes = [] } = options;
  if ((await readPreviewHosts(releaseDir)) === undefined) return [];
  const model = previewModelSchema.parse(await config());
  if (model[PREVIEW_NOTES] === undefined) return [];
  const notes = previewNotesSchema.parse(model[PREVIEW_NOTES]);
  const links = await withoutDataFileMounts(
    releaseDir,
    await findEscapingPaths(releaseDir, referencedHostPaths(model)),
  );
  const refusals = [
    ...notes.refusals,
    ...links.map((path) => `.${path.slice(releaseDir.length)} is a symbolic link out of the repository`),
    ...liveEndpoints(model, notes, nodes),
    ...foreignUpstreams(release),
    ...(await scriptsUsing(releaseDir, notes.liveNames)),
  ];
  if (refusals.length === 0) return notes.warnings;
  throw new CoveyError('refused', `The preview could reach live data: ${refusals.join('; ')}.`, {
    hint: 'Remove or change these settings in the branch, and address services by their service names. A variable without a value can be set for the preview alone with `covey secret set REPO NAME --branch BRANCH`.',
  });
}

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
