import { useLayoutEffect, useRef } from 'preact/hooks';
import type { SourceDefaults } from '../../src/workflows/compose-source.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { useOpenChoices } from '../operations/open-choices.tsx';
import { usePlan } from '../operations/operation-dialog.tsx';
import { useFetchedOnce } from '../state.ts';
import { mergeEdits } from '../variables/edits.ts';
import { appNameError, vacantAppName } from './app-name.ts';
import { composeSizeError } from './compose-editor.tsx';
import type { AppDraft, DraftProps, SourceKind } from './draft.ts';
import { defaultVariableEdit, newAppCall } from './draft.ts';

const TYPING_PAUSE_MS = 300;

/** Returns the last value that was defined, so that the form stays in place while it is refreshed. */
function useLastDefined<T>(value: T | undefined): T | undefined {
  const last = useRef(value);
  last.current = value ?? last.current;
  return last.current;
}

function useSourceDefaults(kind: SourceKind, { compose, repo, path }: AppDraft) {
  const source = kind === 'git' ? { repo, path } : { compose };
  const isUsable = kind === 'git' ? repo !== '' : compose.trim() !== '' && !composeSizeError(compose);
  const fetched = useFetchedOnce(async (signal) => {
    if (!isUsable) return undefined;
    // Another keystroke during this pause aborts the call.
    await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
    return await callApi<SourceDefaults>('InspectSource', source, signal);
  }, JSON.stringify(source));
  return { ...fetched, isUsable };
}

/** Has the cluster plan the deploy after each change to the form. */
export function useAnalysis(kind: SourceKind, { draft, set }: DraftProps) {
  const { cluster, me } = useUi();
  const source = useSourceDefaults(kind, draft);
  const suggested = useLastDefined(source.data)?.name ?? '';
  const name = draft.name ?? vacantAppName(suggested, cluster.apps);
  const nameError = appNameError(name, cluster.apps);
  const opening = useOpenChoices(
    source.data && name && !nameError ? newAppCall(kind, draft, { ...source.data, name }) : undefined,
  );
  const { call } = opening;

  // The nodes must not contact a half-typed URL, and each uploaded name uses up a tenant's quota.
  const usesQuota = kind === 'compose' && (me?.limits?.apps ?? 0) > 0;
  const target = kind === 'git' ? JSON.stringify([draft.repo, draft.branch, draft.path]) : name;
  const isConfirmed = (kind === 'compose' && !usesQuota) || draft.confirmed === target;
  const planned =
    call && isConfirmed
      ? { ...call, request: { ...call.request, listProblems: true, wait: true } }
      : undefined;
  const { plan, error, requestPlan } = usePlan(planned);
  const lastPlan = useLastDefined(plan);

  useLayoutEffect(() => {
    const missing = plan?.plan?.summary?.missingVariables ?? [];
    if (missing.length > 0) set({ variables: mergeEdits(missing.map(defaultVariableEdit), draft.variables) });
  }, [plan]);

  return {
    name,
    nameError,
    call,
    opening,
    usesQuota,
    isConfirmed,
    hasSource: source.isUsable,
    /** The plan for the form as it is now. */
    plan,
    /** The summary to display. It may be for an earlier state of the form. */
    summary: (isConfirmed && !source.error && lastPlan?.plan?.summary) || undefined,
    entrances: (isConfirmed && !source.error && lastPlan?.plan?.entrances?.after) || [],
    error: source.error ?? error,
    isPending: isConfirmed && (source.isLoading || Boolean(planned && !plan && !error)),
    analyze: () => {
      set({ confirmed: target });
      if (source.error) source.reload();
      else if (error) void requestPlan();
    },
  };
}

export type Analysis = ReturnType<typeof useAnalysis>;
