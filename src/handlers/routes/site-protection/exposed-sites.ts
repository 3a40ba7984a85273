import { once } from 'node:events';
import { projectOf } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import { exposedSitesProblem, siteLabelsOfRelease } from '../../../app/settings/routes/labels/exposed.ts';
import type { SiteLabel } from '../../../app/settings/summary.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { type AppFinding, type Check, combineAppFindings, errorFinding } from '../../../lib/check.ts';
import { asCoveyError } from '../../../lib/errors.ts';

interface ExposedSitesDeps extends Pick<ClusterContext, 'node' | 'logger' | 'deployRoot'> {
  compose: Pick<Compose, 'config'>;
  view: () => ClusterView | undefined;
}

/** A check may take 5 s. Releases that need longer are read in the background, for the next run. */
const READ_WAIT_MS = 3_000;
const READ_TIMEOUT_MS = 60_000;

/**
 * Reports the apps of this node that serve a site without the restrictions in its proxy labels, as
 * version 0.3.0 did. A deploy rejects such a site, but a move and a rollback retain it.
 */
export function createExposedSitesCheck(deps: ExposedSitesDeps): Check {
  /** By release directory. A release never changes. */
  const cache = new Map<string, SiteLabel[]>();
  const directoryOf = ({ name, record }: NamedRecord) => deployDirectory(deps.deployRoot, name, record);

  let reading: Promise<void> | undefined;

  async function readMissing(apps: readonly NamedRecord[]): Promise<void> {
    for (const app of apps) if (!cache.has(directoryOf(app))) await read(app);
  }

  async function read(app: NamedRecord): Promise<void> {
    const { name, record } = app;
    try {
      // A tenant's pinned file has no proxy labels. Only a tenant's containers cannot change the source.
      const options = { signal: AbortSignal.timeout(READ_TIMEOUT_MS), fromSource: Boolean(record.owner) };
      const model = await deps.compose.config(directoryOf(app), projectOf(name), options);
      cache.set(directoryOf(app), siteLabelsOfRelease(model, record.settings?.ignored_labels));
    } catch (thrown) {
      // The release or its variables may still be on their way. The next run retries.
      deps.logger.warn({ app: name, error: asCoveyError(thrown).message }, 'cannot read the proxy labels');
    }
  }

  return {
    name: 'proxy labels',
    hint: 'Run `docker logs covey-peer` to find the cause.',
    async run() {
      const apps = recordedAppsIn(deps.view() ?? { apps: [] }).filter(
        ({ record }) =>
          record.master === deps.node && appModelOf(record).adaptsProject && record.domains.length > 0,
      );
      const directories = new Set(apps.map(directoryOf));
      for (const directory of cache.keys()) if (!directories.has(directory)) cache.delete(directory);
      reading ??= readMissing(apps).finally(() => {
        reading = undefined;
      });
      await Promise.race([reading, once(AbortSignal.timeout(READ_WAIT_MS), 'abort')]);
      const findings = apps.flatMap((app): AppFinding[] => {
        const problem = exposedSitesProblem(app, cache.get(directoryOf(app)) ?? []);
        return problem
          ? [{ ...errorFinding(problem.found, problem.fix), app: app.name, reason: 'site-exposed' }]
          : [];
      });
      return combineAppFindings(findings, 'no site is public despite its proxy labels');
    },
  };
}
