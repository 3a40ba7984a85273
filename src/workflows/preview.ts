import { randomUUID } from 'node:crypto';
import { nameInAddress } from '../app/identity.ts';
import { KEPT_REHEARSAL_BRANCH } from '../app/preview.ts';
import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { MigrateRequest__Output as MigrateRequest } from '../generated/covey/v1/MigrateRequest.ts';
import type { Trial__Output as PreviewRequest } from '../generated/covey/v1/Trial.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { DEPLOY_REQUEST_DEFAULTS } from './deploy-request.ts';

const PREVIEW_REQUEST_DEFAULTS = { access: '', password: '', upload: '', paths: [], moment: 0 };

/** The RPCs that create a preview. Their errors are passed on. */
export interface PreviewCalls {
  /** Returns the name of the deployed app. */
  deploy(request: DeployRequest): Promise<string>;
  follow(app: string): Promise<unknown>;
  migrate(request: MigrateRequest): Promise<unknown>;
}

/** The files of a directory, as in `Trial`. */
export type PreviewUpload = Pick<PreviewRequest, 'upload' | 'paths'>;

/**
 * Returns the branch that identifies a preview whose code does not come from a branch. It contains
 * the original's branch if other apps may have the same repository.
 */
export const previewBranchOf = (original: { repo: string; branch: string }, name: string): string =>
  nameInAddress(original.repo) === undefined ? `${original.branch}-${name}` : name;

export const keptRehearsalBranchOf = (original: { repo: string; branch: string }): string =>
  previewBranchOf(original, KEPT_REHEARSAL_BRANCH);

export interface PreviewSpec {
  /** The app to copy. */
  source: { name: string; repo: string; master: string; slave: string; volumes: readonly string[] };
  branch: string;
  /** If set, the preview runs these files, and `branch` only identifies it. */
  files?: PreviewUpload | undefined;
  /** The prefix of the preview's host names. If empty, it is derived from the branch. */
  label: string;
  /** The expiry in Unix milliseconds, or 0 for none. */
  until: number;
  /**
   * If undefined, an existing preview stays on its node, and a new one runs on the source's slave,
   * or else on its master.
   */
  master: string | undefined;
  /** False if the preview already exists and has its own data. */
  isNew: boolean;
  /** If false, a new preview starts with empty volumes. */
  data: boolean;
  wait: boolean;
  /** If true, a new preview has an outbound network. */
  online?: boolean;
  /** Who may open the preview, as in `Trial`. If absent, the peer applies the default. */
  protection?: { access: string; password: string };
}

/**
 * Deploys the branch as a preview, follows the branch, and copies the app's data. Returns the
 * preview's name. If the copy fails, the preview keeps running, and the error explains how to copy
 * the data later. An upload has no initial data, so its preview gets the copy before it starts.
 */
export async function deployPreview(calls: PreviewCalls, spec: PreviewSpec): Promise<string> {
  const { source, branch, label, until, isNew, data, wait, protection, files } = spec;
  const needsData = isNew && data && source.volumes.length > 0;
  const startsOnCopy = needsData && files !== undefined;
  const master = spec.master ?? (isNew ? source.slave || source.master : '');
  const name = await calls.deploy({
    ...DEPLOY_REQUEST_DEFAULTS,
    repo: source.repo,
    branch,
    master,
    trial: {
      ...PREVIEW_REQUEST_DEFAULTS,
      of: source.name,
      label,
      until,
      copyData: startsOnCopy,
      copyLinkedData: isNew && data,
      online: spec.online ?? false,
      ...protection,
      ...files,
    },
    update: startsOnCopy,
    wait,
    requestId: randomUUID(),
  });
  if (files) return name;
  await calls.follow(name);
  if (needsData) await copyData(calls, source.name, name, wait);
  return name;
}

async function copyData(calls: PreviewCalls, from: string, to: string, wait: boolean): Promise<void> {
  const byName = (name: string) => ({ name, repo: '', branch: '' });
  const options = { noUpdate: false, wait, planOnly: false, requestId: randomUUID() };
  try {
    await calls.migrate({ source: byName(from), target: byName(to), ...options });
  } catch (cause) {
    const { code, message } = asCoveyError(cause);
    throw new CoveyError(
      code,
      `Preview ${to} is running, but copying the data of ${from} failed: ${message}`,
      {
        cause,
        hint: `Run \`covey app migrate ${from} ${to}\` to copy the data.`,
      },
    );
  }
}
