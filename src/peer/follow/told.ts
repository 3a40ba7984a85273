import { z } from 'zod';
import type { ToldRequest } from '../../app/merge-requests.ts';
import { readJson } from '../../lib/json.ts';

/** What a webhook says. Of all else in it nothing is believed: git knows what a branch has. */
export type Told =
  | { branch: string }
  | {
      request: ToldRequest;
      /** The branch that it is to be merged into. */
      into: string;
      /** Its branch is of another repository, in which anybody may write what he likes. */
      isFork: boolean;
    };

const pushSchema = z
  .looseObject({ ref: z.string().regex(/^refs\/(heads|tags)\/./) })
  .transform(({ ref }): Told => ({ branch: ref.replace(/^refs\/(heads|tags)\//, '') }));

const commit = z.string().regex(/^[0-9a-f]{40,64}$/);
const number = z.int().positive();

/** GitLab writes `2026-03-01 09:00:00 UTC` too. A time that can't be read is now. */
const time = z
  .string()
  .nullish()
  .transform((text) => Date.parse(text ?? '') || Date.now());

/** "Merge Request Hook" of GitLab. The source is null once its project has gone. */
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
  .transform(({ object_attributes: its }): Told => {
    const about = { number: its.iid, branch: its.source_branch, commit: its.last_commit.id };
    const isOpen = !['closed', 'merged'].includes(its.state);
    return {
      request: { ...about, isOpen, changed: its.updated_at },
      into: its.target_branch,
      isFork: its.source_project_id !== its.target_project_id,
    };
  });

const side = z.looseObject({ ref: z.string(), repo: z.looseObject({ full_name: z.string() }).nullish() });

/** `pull_request` of GitHub, Gitea and Forgejo. A repository is null once it has gone. */
const pullSchema = z
  .looseObject({
    pull_request: z.looseObject({
      number,
      state: z.string(),
      head: side.extend({ sha: commit }),
      base: side,
      updated_at: time,
    }),
  })
  .transform(({ pull_request: { head, base, state, updated_at: changed, number: its } }): Told => {
    const request = { number: its, branch: head.ref, commit: head.sha, isOpen: state !== 'closed', changed };
    const isFork = !head.repo || head.repo.full_name !== base.repo?.full_name;
    return { request, into: base.ref, isFork };
  });

const toldSchema = z.union([pushSchema, gitlabSchema, pullSchema]);

/** Undefined: it tells neither of a push nor of a merge request. */
export const toldBy = (text: string): Told | undefined => readJson(text, toldSchema);
