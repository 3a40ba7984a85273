import { type AppRecord, parseDeployDate } from '../../app/record.ts';
import type { PastRelease } from '../../app/releases.ts';
import { shortImageName } from '../../docker/images/image-name.ts';
import { abbreviateCommit } from './release-steps.ts';

const SHORT_DIGEST_LENGTH = 'sha256:'.length + 12;

/** Returns `from RELEASE to RELEASE`. Each has its commit, the pulled images that differ, and its date. */
export function rollbackRangeText(
  current: AppRecord,
  target: PastRelease,
  releases: readonly PastRelease[],
): string {
  const running = releases.find(({ record }) => record.deploy_id === current.deploy_id);
  const from = running ? imagesOnlyIn(running, target) : [];
  const to = running ? imagesOnlyIn(target, running) : [];
  return `from ${releaseText(current, from)} to ${releaseText(target.record, to)}`;
}

/** Returns the pulled images that the other release does not have. A tag that has moved gets its digest. */
function imagesOnlyIn({ images }: PastRelease, { images: other }: PastRelease): string[] {
  return Object.entries(images.ids).flatMap(([name, id]) => {
    // Only a pulled image is its own origin.
    const digest = images.origins?.[id]?.[name];
    if (digest === undefined || other.ids[name] === id) return [];
    const hasMoved = name in other.ids && digest !== '';
    return `${shortImageName(name)}${hasMoved ? `@${digest.slice(0, SHORT_DIGEST_LENGTH)}` : ''}`;
  });
}

function releaseText({ commit, deploy_date, settings }: AppRecord, images: readonly string[]): string {
  const at = parseDeployDate(deploy_date);
  const time = at === null ? undefined : `${new Date(at).toISOString().slice(0, 19)}Z`;
  const code = commit === undefined ? 'an unknown commit' : abbreviateCommit(commit);
  // The commit of an upload or a template is internal, and unknown to its user.
  const parts = [settings?.source?.kind === 'upload' ? '' : code, images.join(', ')];
  const name = parts.filter((part) => part !== '').join(' with ');
  if (name === '') return `the release of ${time ?? 'an unknown date'}`;
  return time === undefined ? name : `${name} (deployed ${time})`;
}
