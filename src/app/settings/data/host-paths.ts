import { shellQuote } from '../../../lib/shell-quote.ts';
import type { PathUse } from '../settings.ts';
import { type DataDraft, mountNamesOf, type ServiceMount } from './draft.ts';

interface WritableHostPath {
  /** The path as a setting spells it, and as the subject of a sentence. */
  path: string;
  label: string;
  mounts: readonly ServiceMount[];
  chosen: PathUse | undefined;
}

/**
 * Returns the use of a directory on the node that a service can write to. Only the user can tell the
 * app's data from a media library, so without a choice this adds a question and returns undefined.
 */
export function decideHostPath(
  draft: DataDraft,
  { path, label, mounts, chosen }: WritableHostPath,
): PathUse | undefined {
  const { owner, acceptDefaults } = draft.context;
  if (chosen === 'host' && owner)
    draft.problems.push(
      `${label} cannot stay on the node, because the app belongs to a tenant. Use \`--data ${shellQuote(path)}\`.`,
    );
  if (chosen !== undefined) return chosen;
  if (owner || acceptDefaults) {
    draft.choices.remember(path, 'data');
    return 'data';
  }
  const names = mountNamesOf(mounts);
  draft.questions.push({ kind: 'host-path', path, mounts: names });
  draft.problems.push(
    `${label} is a directory on the node that the app can write to (${names.join(', ')}). Use \`--data ${shellQuote(path)}\` to store it in a replicated volume, or \`--host-path ${shellQuote(path)}\` to leave it on the node, unprotected.`,
  );
  return undefined;
}
