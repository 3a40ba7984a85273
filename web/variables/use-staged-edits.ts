import { useLayoutEffect } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useDraft } from '../new-app/use-draft.ts';
import { useOperations } from '../state.ts';
import type { VariableEdit } from './edits.ts';

/** Returns an app's edits that are not deployed yet. They remain if their deploy fails. */
export function useStagedEdits({ name, deployId }: App) {
  const [{ edits, requestId }, set] = useDraft(`variables ${name}`, {
    edits: [] as VariableEdit[],
    requestId: '',
  });
  const operation = useOperations().find(({ id }) => id === requestId);
  const replace = (next: VariableEdit[]) => set({ edits: next, requestId: '' });
  const isApplied = requestId !== '' && (requestId === deployId || operation?.outcome !== undefined);
  useLayoutEffect(() => {
    if (isApplied) replace([]);
  }, [isApplied]);
  const isApplying = operation !== undefined && operation.ended === undefined;
  return { edits, isApplying, replace, onStarted: (id: string) => set({ requestId: id }) };
}
