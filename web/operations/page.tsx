import { ArrowRight, ListX } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import type { UiOperation } from '../../src/ui/operations.ts';
import { type ApiError, CONNECTION_LOST, callApi } from '../api.ts';
import { type PageProps, useUi } from '../context.ts';
import { appTitleOf, capitalize, formatDateTime, formatDuration } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { followStream, refreshAll, useFetched, useOperations } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Empty, Loading } from '../ui/states.tsx';
import { CancelButton, OperationDetails } from './details.tsx';
import { SettingChanges } from './setting-changes.tsx';

/** After these errors the steps may still arrive, from another peer or once the plan exists. */
const RETRYABLE_CODES = [CONNECTION_LOST, 'unavailable', 'not-found'];

/** The page `#/operation/APP/ID`. It also works for an app that does not exist yet, or no longer. */
export function OperationPage({ path: [app = '', id = ''] }: PageProps) {
  const exists = useUi().cluster.apps.some(({ name }) => name === app);
  const hasFailedToCreate = useOperations().some((each) => each.id === id && each.error) && !exists;
  return (
    <>
      <PageHeader
        title={appTitleOf({ name: app })}
        parent={{ title: t('Activity'), href: '#/activity' }}
        actions={
          exists ? (
            <LinkButton variant="primary" icon={ArrowRight} href={appLinkOf(app)}>
              {t('Open the app')}
            </LinkButton>
          ) : (
            hasFailedToCreate && <Button onClick={() => history.back()}>{t('Go back')}</Button>
          )
        }
      />
      <FollowedOperation key={`${app} ${id}`} app={app} id={id} />
    </>
  );
}

/**
 * Shows an operation that any user may have started. Its coordinator has the steps, the history has
 * the outcome, and this web UI has both if it started the operation.
 */
export function FollowedOperation({ app, id }: { app: string; id: string }) {
  const own = useOperations().find((each) => each.id === id);
  const { data: history } = useFetched((signal) =>
    callApi<HistoryReply>('History', { app, limit: 1_000 }, signal),
  );
  const past = history?.operations.findLast((each) => each.id === id);
  const { followed, error } = useSteps(app, id);
  const live = own
    ? { ...own, ...(followed && { output: followed.output, steps: followed.steps }) }
    : followed;
  const failure = own?.error ?? followed?.error ?? (followed && error);
  if (past)
    return (
      <>
        <p class="muted">{describeOrigin(past)}</p>
        <SettingChanges changes={past.changes} />
        <OperationDetails operation={withOutcome(live, past, failure)} />
        {!live && error && !past.output && (
          <Empty
            icon={ListX}
            title={t('The steps of this operation are not available')}
            description={error.code !== 'not-found' && error.message}
          />
        )}
      </>
    );
  if (!live) return error && history ? <ErrorAlert error={error} isNested /> : <Loading />;
  const hasFailed = !own && failure && !RETRYABLE_CODES.includes(failure.code);
  return (
    <OperationDetails
      operation={hasFailed ? { ...live, error: failure, ended: Date.now() } : live}
      actions={own && own.ended === undefined && <CancelButton id={id} />}
    />
  );
}

/** Streams the steps of an operation from its coordinator. */
function useSteps(
  app: string,
  id: string,
): { followed: UiOperation | undefined; error: ApiError | undefined } {
  const [followed, setFollowed] = useState<UiOperation>();
  const [error, setError] = useState<ApiError>();
  useEffect(() => {
    const controller = new AbortController();
    const end = (streamError?: ApiError) => {
      setError(streamError);
      if (streamError && RETRYABLE_CODES.includes(streamError.code)) return;
      controller.abort();
      refreshAll();
    };
    void followStream<UiOperation>(
      { path: 'follow', request: { app, id }, signal: controller.signal },
      { reply: setFollowed, end },
    );
    return () => controller.abort();
  }, []);
  return { followed, error };
}

/** @param failure the complete error, of which the history has only the start */
function withOutcome(
  live: UiOperation | undefined,
  past: PastOperation,
  failure: UiOperation['error'],
): UiOperation {
  const { id, app, begun, ended, errorCode: code, errorMessage: message } = past;
  const { error: _, ...known } = live ?? {};
  const { steps = {}, warnings = [], output = past.output ? [past.output] : [] } = live ?? {};
  const error = failure?.code === code ? failure : { code, message, hint: '' };
  return {
    // Only this web UI has the result of a rehearsal, and the template of a deploy.
    ...known,
    id,
    app,
    method: '',
    begun,
    ended,
    steps,
    warnings,
    output,
    ...(past.outcome !== 'done' && { error }),
  };
}

const describeOrigin = ({ operation, action, begun, by, held }: PastOperation) =>
  [
    capitalize(translateTerm(action || operation)),
    formatDateTime(begun),
    by && t('started by {}', by),
    held > 0 && t('requests held for {}', formatDuration(held)),
  ]
    .filter(Boolean)
    .join(' · ');
