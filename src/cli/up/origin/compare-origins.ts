import { MAX_UPLOAD_ORIGINS, type UploadOrigin } from '../../../app/settings/upload-origin.ts';
import type { VariableDifferences } from './site-variables.ts';

/** A directory from which the app was uploaded, and what this machine can find out about it. */
export interface KnownOrigin {
  origin: UploadOrigin;
  /** Whether the local repository contains the origin's commits. */
  hasHead: boolean;
  hasFirst: boolean;
}

/** How the domains that a deploy names relate to those of the app. */
export type DomainRelation = 'not-named' | 'same' | 'first' | 'other';

/**
 * - `same`: the directory is the app's project.
 * - `unknown`: only its content can decide, for example if a new directory has an earlier one's path.
 * - `other`: it may be another project.
 */
export type OriginVerdict = 'same' | 'unknown' | 'other';

interface SiteEvidence {
  domains: DomainRelation;
  variables: VariableDifferences;
}

const isSameMachine = (one: UploadOrigin, other: UploadOrigin): boolean =>
  one.host === other.host && one.machine === other.machine;

/** An import records a directory on the old host, in which the user may never have worked. */
const isImported = ({ machine }: UploadOrigin): boolean => machine === '';

const isSamePath = (one: UploadOrigin, other: UploadOrigin): boolean =>
  one.directory !== '' && one.directory === other.directory && isSameMachine(one, other);

const isSameInode = (one: UploadOrigin, other: UploadOrigin): boolean =>
  one.inode !== '' && one.inode === other.inode;

export const isSameDirectory = (one: UploadOrigin, other: UploadOrigin): boolean =>
  isSameInode(one, other) || isSamePath(one, other);

/** Returns the most favorable verdict of all origins. */
export function compareOrigins(
  local: UploadOrigin,
  known: readonly KnownOrigin[],
  site: SiteEvidence,
): OriginVerdict {
  const verdicts = known.map((each) => compareOrigin(local, each, site));
  return (['same', 'unknown'] as const).find((verdict) => verdicts.includes(verdict)) ?? 'other';
}

function compareOrigin(
  local: UploadOrigin,
  known: KnownOrigin,
  { domains, variables }: SiteEvidence,
): OriginVerdict {
  const { origin } = known;
  const repository = compareRepositories(local, known);
  if (repository === 'different') return 'other';
  if (isSameInode(local, origin)) return 'same';
  if (repository === 'unknown' && isImported(origin)) return 'unknown';
  const isClone = repository === 'same' && local.prefix === origin.prefix;
  if (isSamePath(local, origin)) return isClone ? 'same' : 'unknown';
  if (repository === 'same' && !isClone) return 'other';
  if (domains === 'same') return 'same';
  // Two sites can be clones of one template, and differ only in their domains or passwords.
  if (domains === 'other' || variables.identifying.length > 0) return 'other';
  // A clone on another machine is usually a CI job, which may rotate a secret.
  if (variables.changed.length > 0) return isClone && !isSameMachine(local, origin) ? 'same' : 'other';
  const isCopy = local.files === origin.files && domains === 'not-named';
  return isClone || isCopy ? 'same' : 'other';
}

function compareRepositories(
  local: UploadOrigin,
  { origin, hasHead, hasFirst }: KnownOrigin,
): 'same' | 'different' | 'unknown' {
  const haveRemotes = local.remote !== '' && origin.remote !== '';
  // Projects that started from one template have the same first commit.
  if (hasHead || (haveRemotes ? local.remote === origin.remote : hasFirst)) return 'same';
  return haveRemotes || (local.head !== '' && origin.head !== '') ? 'different' : 'unknown';
}

/** Returns the origins to store after a deploy of the same project, the newest first. */
export function withOrigin(local: UploadOrigin, stored: readonly UploadOrigin[]): UploadOrigin[] {
  const others = stored.filter((origin) => !isImported(origin) && !isSameDirectory(local, origin));
  // A machine has one entry, so that a job with a changing directory displaces no other machine.
  const isReplaced = (origin: UploadOrigin) =>
    isSameMachine(local, origin) && local.remote !== '' && local.remote === origin.remote;
  const kept = others.filter((origin) => !isReplaced(origin));
  // The oldest origin is usually the directory in which the project is developed.
  return [local, ...kept.slice(0, -1).slice(0, MAX_UPLOAD_ORIGINS - 2), ...kept.slice(-1)];
}
