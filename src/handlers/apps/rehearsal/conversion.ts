import { join } from 'node:path';
import { subpathOf } from '../../../app/settings/data/mount-paths.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { COPY_PROJECT } from '../../../docker/compose/isolated-copy.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { NodeTenants } from '../../../engine/actions/admit.ts';
import {
  type ConversionSite,
  convertDatabase,
  type LocalConversion,
} from '../../../engine/actions/databases/convert.ts';
import { type ConvertAction, findPlannedConversions } from '../../../engine/actions/databases/steps.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { isDirectory } from '../../../lib/files.ts';
import type { Problem } from '../../../lib/problem.ts';
import type { CopySource } from '../../containers/index.ts';

export interface CopyConversionDeps {
  docker: Engine;
  compose: Compose;
  tenants: Pick<NodeTenants, 'tenancy'>;
}

/** Adds the deploy's `convert` step to a rehearsal. The step's warnings are passed to `warn`. */
export function withConversion(
  { docker, compose, tenants }: CopyConversionDeps,
  source: CopySource,
  action: ConvertAction,
  warn: (warning: Problem) => void,
): CopySource {
  let conversions: LocalConversion[] = [];

  async function siteIn(volumesDir: string, signal: AbortSignal): Promise<Omit<ConversionSite, 'onPhase'>> {
    const pathOf = (volume: string) => join(volumesDir, volume);
    return {
      engine: docker,
      project: COPY_PROJECT,
      tenant: action.owner === undefined ? undefined : await tenants.tenancy(action.owner, signal),
      directoryOf: async (volume) => ((await isDirectory(pathOf(volume))) ? pathOf(volume) : undefined),
      // The copy has all new volumes from the start.
      provideVolume: async (volume) => pathOf(volume),
      signal,
    };
  }

  /** The new release's own directory is removed once the copy is loaded. */
  function inCopy({ next, ...conversion }: LocalConversion, releaseDir: string): LocalConversion {
    const mounts = next.definition.mounts.map((mount) => {
      const subpath = mount.source === action.folder ? '' : subpathOf(action.folder, mount.source);
      return subpath === undefined ? mount : { ...mount, source: join(releaseDir, subpath) };
    });
    return { ...conversion, next: { ...next, definition: { ...next.definition, mounts } } };
  }

  return {
    ...source,
    async load(workspace, signal) {
      const contents = await source.load(workspace, signal);
      const site = await siteIn(join(workspace.directory, 'volumes'), signal);
      conversions = await findPlannedConversions(site, compose, action);
      return { ...contents, summary: `${contents.summary}, after its conversion` };
    },
    async beforeStart({ releaseDir, volumesDir }, { signal, report }) {
      const onPhase = async (_phase: string, detail: string) => report('start', detail);
      const site = { ...(await siteIn(volumesDir, signal)), onPhase };
      try {
        for (const each of conversions) (await convertDatabase(site, inCopy(each, releaseDir))).forEach(warn);
      } catch (thrown) {
        const { code, message, hint = '' } = asCoveyError(thrown);
        // A deploy would be refused for the same reason, so the release has failed.
        throw code === 'refused' ? new CoveyError('failed', `${message} ${hint}`, { cause: thrown }) : thrown;
      }
    },
  };
}
