import { NO_ACCESS } from '../../app/entrances/access.ts';
import { keptClosedWarnings } from '../../app/entrances/kept-closed.ts';
import { entrancesOpenedBy } from '../../app/entrances/names.ts';
import { closeWidenedEntrances } from '../../app/entrances/safe-settings.ts';
import { parseProtectedPort } from '../../app/protection.ts';
import { warningFields } from '../../lib/warnings.ts';
import { type AnalyzedApp, analyzeDirectory, type DirectoryAnalysis } from '../up/analyze.ts';
import type { DirectoryToDeploy } from '../up/source.ts';

/** Analyzes a directory as a new app, whose first deploy leaves some ports closed. */
export async function analyzeFirstDeploy(
  source: DirectoryToDeploy,
  app: AnalyzedApp,
  signal: AbortSignal,
): Promise<DirectoryAnalysis> {
  const analysis = await analyzeDirectory(source, app, signal);
  const { changes, settings } = analysis;
  const { release } = analysis.result;
  if (!release?.routes) return analysis;
  const sites = (changes.protect ?? []).filter((entry) => parseProtectedPort(entry) === undefined);
  const safe = closeWidenedEntrances(
    {
      before: NO_ACCESS,
      removedServices: [],
      opens: entrancesOpenedBy(changes),
      isReplay: false,
      liftsOwn: 'all',
      isAdapted: true,
      multiNodeServices: release.balanced?.services ?? [],
    },
    { ...NO_ACCESS, routes: release.routes, rules: sites.map((site) => ({ site, id: site })) },
    settings,
  );
  if (safe === undefined) return analysis;
  const flags = { ...source.flags, unpublish: safe.settings.unpublished };
  const closed = await analyzeDirectory({ ...source, flags }, app, signal);
  const warnings = [...closed.result.warningDetails, ...keptClosedWarnings(app.name, safe.closed)];
  return { ...closed, result: { ...closed.result, ...warningFields(warnings) } };
}
