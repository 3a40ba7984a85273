import { posix } from 'node:path';
import {
  attachedServicesOf,
  dependencyEntriesOf,
  mountedPathsOf,
  type ReleaseModel,
} from '../../../app/changes/model-changes.ts';
import { mountedReleaseOf } from '../../../app/changes/mounted-release.ts';
import { isWithinPath } from '../../../app/settings/data/mount-paths.ts';
import { isCompletedTask } from '../../../docker/containers.ts';
import type { Container } from '../../../docker/engine.ts';
import { hasBeenWrittenTo, type SourceDifferences } from '../../../docker/release-differences.ts';
import { isDirectory } from '../../../lib/files.ts';
import { mayCallStaleAddress } from './callers.ts';

interface UnchangedServices {
  kept: readonly string[];
  next: ReleaseModel;
  running: ReleaseModel;
  sources: SourceDifferences;
  containersOf(service: string): readonly Container[];
  isServer(service: string): Promise<boolean>;
}

/**
 * Adds the unchanged services that cannot keep running if another one is replaced.
 * @param reasons the changed services, with the reasons for each
 */
export async function addCoupledServices(
  reasons: Map<string, string[]>,
  services: UnchangedServices,
  signal: AbortSignal,
): Promise<void> {
  // The iterator also visits the entries that the loop adds.
  for (const changed of reasons.keys())
    for (const name of services.kept.filter((each) => !reasons.has(each))) {
      const reason =
        dependencyReasonOf(name, changed, services) ??
        (await sharedPathReasonOf(name, changed, services, signal)) ??
        (await addressReasonOf(name, changed, services));
      if (reason !== undefined) reasons.set(name, [reason]);
    }
}

async function addressReasonOf(
  name: string,
  changed: string,
  services: UnchangedServices,
): Promise<string | undefined> {
  const isAffected = mayCallStaleAddress(name, changed, services) && (await services.isServer(changed));
  return isAffected ? `it may call ${changed}, whose address can change` : undefined;
}

function dependencyReasonOf(
  name: string,
  changed: string,
  { next, containersOf }: UnchangedServices,
): string | undefined {
  const service = next.model.services[name] ?? {};
  if (attachedServicesOf(service).includes(changed)) return `it is attached to the container of ${changed}`;
  const dependency = dependencyEntriesOf(service).find((each) => each.service === changed);
  if (dependency?.restart) return `it restarts with ${changed}`;
  return dependency && containersOf(name).every(isCompletedTask) ? `it runs after ${changed}` : undefined;
}

/**
 * A kept container mounts an earlier release directory than a new one does. Two services that exchange
 * files through a mount of the source must therefore be replaced together.
 */
async function sharedPathReasonOf(
  name: string,
  changed: string,
  { next, sources, containersOf }: UnchangedServices,
  signal: AbortSignal,
): Promise<string | undefined> {
  const dirs = new Set(
    [...containersOf(name), ...containersOf(changed)].flatMap(
      (each) => mountedReleaseOf(each, next.dir) ?? [],
    ),
  );
  const mayBeExchanged = async (path: string, isMountedByBoth: boolean) => {
    if (sources.isEmpty(path) || (isMountedByBoth && (await isDirectory(posix.join(next.dir, path)))))
      return true;
    for (const dir of dirs) if (await hasBeenWrittenTo(dir, path, signal)) return true;
    return false;
  };
  for (const own of mountedPathsOf(next, name))
    for (const other of mountedPathsOf(next, changed)) {
      const [inner, outer] = isWithinPath(own.path, other.path)
        ? [own.path, other.path]
        : [other.path, own.path];
      if (!isWithinPath(inner, outer) || !(own.writable || other.writable)) continue;
      if (await mayBeExchanged(inner, inner === outer))
        return `it shares the writable path ${inner === '.' ? inner : `./${inner}`} with ${changed}`;
    }
  return undefined;
}
