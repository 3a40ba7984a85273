import { z } from 'zod';
import { defineNodeStep } from './kind.ts';

/** The app's current and new name. */
export const renameFields = { from: z.string(), to: z.string() };

/** The secrets of one owner under an app's current and new name. */
export interface RenamedSecretHolders {
  from: string;
  to: string;
  owner?: string | undefined;
}

/** Transfers an app's secrets and variables to another name. Each function is idempotent. */
export interface SecretRenaming {
  /** Encrypts each secret for the new name, unless that name has the same or a later value. */
  copy(holders: RenamedSecretHolders, signal: AbortSignal): Promise<void>;
  removeCopies(holders: RenamedSecretHolders, signal: AbortSignal): Promise<void>;
  /** Like `copy`, and then removes the originals. */
  move(holders: RenamedSecretHolders, signal: AbortSignal): Promise<void>;
}

/**
 * Copies an app's secrets to its new name. Undo: removes the copies. After the commit, the step runs
 * again with `removesOriginals`, which also transfers the secrets that were set in between.
 */
export const renameSecretsStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('rename-secrets'),
    ...renameFields,
    owner: z.string().optional(),
    removesOriginals: z.boolean().optional(),
  }),
  beforePlan: true,
  run: ({ secrets }: { secrets: SecretRenaming }, action, { signal }) =>
    action.removesOriginals ? secrets.move(action, signal) : secrets.copy(action, signal),
  undo: ({ secrets }, action, _result, { signal }) => secrets.removeCopies(action, signal),
});
