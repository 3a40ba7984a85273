import { mkdir } from 'node:fs/promises';
import { appModelOf } from '../../../app/model.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type HealthDeps, waitUntilUp } from '../../../engine/actions/health.ts';
import { type StartReleaseDeps, startRelease } from '../../../engine/actions/start-release.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { WriteSecret } from '../../secrets/index.ts';
import type { CopyOptions, CopySource } from './copy.ts';
import { assertSpaceForCopy, type CopyLimitDeps } from './copy-limits.ts';
import type { CopyMember } from './linked-apps.ts';
import { copyUpstreamsOf } from './observe-copy.ts';
import { type PrepareCopyDeps, prepareCopy } from './prepare-copy.ts';

type LinkedCopyDeps = PrepareCopyDeps &
  CopyLimitDeps &
  StartReleaseDeps &
  HealthDeps &
  Pick<ClusterContext, 'logger'>;

interface LinkedCopy {
  member: CopyMember;
  source: CopySource;
  /** A directory that does not exist yet. */
  directory: string;
  memory: string;
  put: WriteSecret;
}

/**
 * Starts the copy of a link's target, and waits until it is ready. Returns the parts that it runs without.
 * Errors: those of its source; `failed` with the reason `copy-differs` if it does not start.
 */
export async function startLinkedCopy(
  deps: LinkedCopyDeps,
  { member, source, directory, memory, put }: LinkedCopy,
  { signal, report }: CopyOptions,
): Promise<string[]> {
  const { app, term } = source;
  const { project } = member;
  let redact = (text: string) => text;
  try {
    report('start', `copying the linked app ${app}`);
    await mkdir(directory, { recursive: true });
    const assertFreeSpace = (bytes: number) => assertSpaceForCopy(deps, source, bytes);
    const contents = await source.load({ directory, memory, assertFreeSpace }, signal);
    const prepared = await prepareCopy(deps, source, contents, { member, workDir: directory, put, signal });
    ({ redact } = prepared);
    report('start', `starting the copy of ${app}`);
    const { managesTraffic } = appModelOf(contents.record);
    await startRelease(deps, { folder: prepared.releaseDir, project, managesTraffic }, { signal });
    const sites = copyUpstreamsOf(contents, project);
    await waitUntilUp(deps, { project, sites, managesTraffic }, { signal, report: () => {} }, project);
    return prepared.lacking.map((part) => `${part} in the linked app ${app}`);
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'failed') throw thrown;
    // The message quotes the target's logs, which a deploy token of the client may not read.
    deps.logger.warn({ app }, `The copy for the ${term} of a linked app did not start: ${redact(message)}`);
    throw new CoveyError(code, `The ${term} needs a copy of the linked app ${app}, which did not start.`, {
      reason: 'copy-differs',
      hint: `The peer's log on ${deps.node} has the cause. ${source.hints.response}`,
    });
  }
}
