import { z } from 'zod';
import type { MergeRequestReport } from '../../app/merge-requests.ts';
import { readJson } from '../../lib/json.ts';

/**
 * The event in a webhook. The rest of the payload is ignored, because the content of a branch
 * always comes from git.
 */
export type GitWebhookEvent =
  | { branch: string }
  | {
      request: MergeRequestReport;
      /** The target branch of the merge request. */
      into: string;
      /** The source branch is in another repository, whose content anyone may control. */
      isFork: boolean;
    };

const pushSchema = z
  .looseObject({ ref: z.string().regex(/^refs\/(heads|tags)\/./) })
  .transform(({ ref }): GitWebhookEvent => ({ branch: ref.replace(/^refs\/(heads|tags)\//, '') }));

const commit = z.string().regex(/^[0-9a-f]{40,64}$/);
const number = z.int().positive();

/** GitLab also uses the format `2026-03-01 09:00:00 UTC`. An unreadable time defaults to now. */
const time = z
  .string()
  .nullish()
  .transform((text) => Date.parse(text ?? '') || Date.now());

/** GitLab's "Merge Request Hook". The source project is null once it has been deleted. */
const gitlabSchema = z
  .looseObject({
    object_kind: z.literal('merge_request'),
    object_attributes: z.looseObject({
      iid: number,
      state: z.string(),
      source_branch: z.string(),
      target_branch: z.string(),
      source_project_id: z.number().nullish(),
      target_project_id: z.number(),
      last_commit: z.looseObject({ id: commit }),
      updated_at: time,
    }),
  })
  .transform(({ object_attributes: attributes }): GitWebhookEvent => {
    const source = {
      number: attributes.iid,
      branch: attributes.source_branch,
      commit: attributes.last_commit.id,
    };
    const isOpen = !['closed', 'merged'].includes(attributes.state);
    return {
      request: { ...source, isOpen, changed: attributes.updated_at },
      into: attributes.target_branch,
      isFork: attributes.source_project_id !== attributes.target_project_id,
    };
  });

const branchSchema = z.looseObject({
  ref: z.string(),
  repo: z.looseObject({ full_name: z.string() }).nullish(),
});

/** The `pull_request` event of GitHub, Gitea and Forgejo. A deleted repository is null. */
const pullSchema = z
  .looseObject({
    pull_request: z.looseObject({
      number,
      state: z.string(),
      head: branchSchema.extend({ sha: commit }),
      base: branchSchema,
      updated_at: time,
    }),
  })
  .transform(({ pull_request: pull }): GitWebhookEvent => {
    const { head, base } = pull;
    const request = {
      number: pull.number,
      branch: head.ref,
      commit: head.sha,
      isOpen: pull.state !== 'closed',
      changed: pull.updated_at,
    };
    const isFork = !head.repo || head.repo.full_name !== base.repo?.full_name;
    return { request, into: base.ref, isFork };
  });

const eventSchema = z.union([pushSchema, gitlabSchema, pullSchema]);

/** Returns undefined if the payload is neither a push nor a merge request. */
export const parseGitWebhook = (text: string): GitWebhookEvent | undefined => readJson(text, eventSchema);
