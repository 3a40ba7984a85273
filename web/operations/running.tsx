import { useEffect, useState } from 'preact/hooks';
import type { UiOperation } from '../../src/ui/operations.ts';
import { causeOf, formatCount, operationLinkOf } from '../format.ts';
import { t } from '../i18n.ts';
import { useOperations, useRoute } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Toast } from '../ui/toast.tsx';
import { CancelButton, controlOperation, OperationDetails, OperationProgress } from './details.tsx';
import { currentStepOf, describeProgress, operationTitleOf, operationToneOf } from './progress.ts';

/**
 * How long a successful operation stays visible. One that failed, has warnings, or is a drill or a
 * rehearsal stays until the user dismisses it.
 */
const SUCCESS_VISIBLE_MS = 20_000;

/** Peers retain the steps of these operations, so that a link to them works for other users. */
const SHAREABLE_METHODS = ['Deploy', 'Up', 'Destroy', 'Rollback', 'Stop', 'Start', 'Restart'];

const hideTimeOf = ({ ended, error, warnings, load, rehearsal }: UiOperation) =>
  ended === undefined || error || warnings.length > 0 || load || rehearsal
    ? Number.POSITIVE_INFINITY
    : ended + SUCCESS_VISIBLE_MS;

/** Shows a toast for each running or recently finished operation that the page does not show. */
export function RunningOperations() {
  const all = useOperations();
  const route = useRoute();
  const [openedId, setOpenedId] = useState<string>();
  const [now, setNow] = useState(Date.now());
  const shown = all.filter((each) => now < hideTimeOf(each));
  const nextHideAt = Math.min(...shown.map(hideTimeOf));
  useEffect(() => {
    if (!Number.isFinite(nextHideAt)) return;
    const timer = setTimeout(() => setNow(Date.now()), Math.max(0, nextHideAt - Date.now()) + 1);
    return () => clearTimeout(timer);
  }, [nextHideAt]);
  const last = shown.findLast(({ ended }) => ended !== undefined);
  const opened = all.find(({ id }) => id === openedId);
  return (
    <>
      {/* Screen readers announce that an operation has finished, but not each step. */}
      <p class="visually-hidden" role="status">
        {last && `${operationTitleOf(last)}: ${describeProgress(last)}`}
      </p>
      {shown
        .filter(({ id }) => !route.includes(id))
        .map((operation) => (
          <OperationToast key={operation.id} operation={operation} onOpen={() => setOpenedId(operation.id)} />
        ))}
      {opened && <DetailsDialog operation={opened} onClose={() => setOpenedId(undefined)} />}
    </>
  );
}

function OperationToast({ operation, onOpen }: { operation: UiOperation; onOpen: () => void }) {
  const { id, ended, error, warnings } = operation;
  const isRunning = ended === undefined;
  const summary = [
    describeProgress(operation),
    ...(warnings.length > 0 ? [formatCount(warnings.length, 'warning')] : []),
  ];
  return (
    <Toast
      tone={operationToneOf(operation)}
      title={operationTitleOf(operation)}
      actions={
        <Button isSmall onClick={onOpen}>
          {t('Details')}
        </Button>
      }
      onClose={isRunning ? undefined : () => controlOperation('forget', id)}
    >
      {isRunning && <OperationProgress operation={operation} />}
      <small class={isRunning ? 'truncate' : undefined}>
        {error ? <InlineCode text={causeOf(error.message)} /> : summary.join(' · ')}
        {isRunning && <br />}
        {isRunning && (currentStepOf(operation)?.detail || '\u00a0')}
      </small>
    </Toast>
  );
}

function DetailsDialog({ operation, onClose }: { operation: UiOperation; onClose: () => void }) {
  const { id, method, plan, ended, error, rehearsal } = operation;
  const link = plan && !rehearsal && SHAREABLE_METHODS.includes(method) && (
    <LinkButton href={operationLinkOf(plan.app, id)}>{t('Shareable link')}</LinkButton>
  );
  return (
    <Dialog title={operationTitleOf(operation)} isWide actions={link} onClose={onClose}>
      {error?.code === 'unavailable' && plan && (
        <Alert
          tone="warn"
          title={t('The operation may have continued after the connection was lost.')}
          actions={
            <LinkButton isSmall href="#/activity">
              {t('Show its outcome')}
            </LinkButton>
          }
        />
      )}
      <OperationDetails operation={operation} actions={ended === undefined && <CancelButton id={id} />} />
    </Dialog>
  );
}
