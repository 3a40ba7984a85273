import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { ProjectModel } from '../compose/model.ts';
import {
  type OutsideResources,
  unreplicatedDataWarnings,
  writableReleaseWarnings,
} from '../outside-resources.ts';
import type { ReleaseVolume } from '../release.ts';
import type { CoveyExtension } from '../settings/extension.ts';
import type { AppSummary } from '../settings/summary.ts';
import {
  cutOffDependencyWarnings,
  nodeAccessWarnings,
  unintendedDriverWarnings,
  unreachableUpstreamWarnings,
  unroutedAppWarnings,
  unusedSettingWarnings,
} from './advice.ts';
import type { PublishedPort } from './host-needs.ts';

/** The facts about a release that its warnings depend on. */
interface ReleaseFacts {
  config: ProjectModel;
  summary: AppSummary | undefined;
  extension: CoveyExtension;
  containers: Readonly<Record<string, string>>;
  caddyfile: string;
  /** False if no service has a site or an entry in HAProxy, not even an invalid one. */
  hasRoutes: boolean;
  ports: readonly PublishedPort[];
  volumes: readonly ReleaseVolume[];
  outside: OutsideResources;
  driver: string;
  releaseDir: string | undefined;
  files: ReadonlySet<string>;
}

/** Returns the warnings about a release's routes, networks and data. */
export function releaseWarningsOf(facts: ReleaseFacts): Problem[] {
  const { config, summary } = facts;
  return [
    ...(summary ? warningsWithSettings(facts, summary) : warningsWithoutSettings(facts)),
    ...cutOffDependencyWarnings(config),
    ...unreachableUpstreamWarnings(config, facts),
    ...nodeAccessWarnings(config),
  ];
}

function warningsWithoutSettings(facts: ReleaseFacts): Problem[] {
  const { config, volumes, outside, driver } = facts;
  // Each node has its own copy of these volumes by design, so they get no warning.
  const perNode = volumes.filter((volume) => volume.driver === driver && !volume.replicated);
  const unreplicated = outside.volumes.filter((name) => !perNode.some(({ full }) => full === name));
  return [
    ...(facts.hasRoutes ? [] : unroutedAppWarnings(facts.ports)),
    ...unusedSettingWarnings(facts.extension),
    ...writableReleaseWarnings(config, facts),
    ...unintendedDriverWarnings(volumes, driver),
    ...unreplicatedDataWarnings({ ...outside, volumes: unreplicated }, driver),
  ];
}

/** The summary already lists each path with its protection, so only external volumes are named. */
function warningsWithSettings({ hasRoutes }: ReleaseFacts, summary: AppSummary): Problem[] {
  const isReachable =
    hasRoutes || summary.ports.some(({ reach }) => reach === 'master' || reach === 'every-node');
  const noRoutes = createWarning('no-routes', {
    message: 'The app has no domain and no open port, so it receives no requests.',
    fix: 'To serve it, add `--domain HOST`.',
  });
  const external = summary.paths.filter(
    ({ protection, unprotected }) => unprotected && protection === 'external',
  );
  return [
    ...(isReachable || summary.problems.length > 0 ? [] : [noRoutes]),
    ...(summary.warnings ?? []),
    ...external.map(({ path }) =>
      createWarning('data-not-replicated', {
        subject: path,
        message: `Volume ${path} is not replicated: its data stays behind when the app moves.`,
        fix: `To use a new, replicated volume in its place, add \`--data ${shellQuote(path)}\`.`,
      }),
    ),
  ];
}
