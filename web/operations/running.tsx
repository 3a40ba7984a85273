import { useEffect, useRef, useState } from 'preact/hooks';
import type { UiOperation } from '../../src/ui/operations.ts';
import { type ApiError, callApi } from '../api.ts';
import { DrillCharts } from '../charts/drill-charts.tsx';
import { formatTimeSpan, operationLinkOf } from '../format.ts';
import { rich, t, translateTerm } from '../i18n.ts';
import { useOperations } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Warnings } from './warnings.tsx';

/**
 * How long a successful operation stays visible. One that failed, has warnings or is a drill stays
 * until the user closes it.
 */
const SUCCESS_VISIBLE_MS = 20_000;

const staysVisible = ({ ended, error, warnings, load }: UiOperation) =>
  ended === undefined || error !== undefined || warnings.length > 0 || load !== undefined;

/** Shows the running and recently finished operations on every page. */
export function RunningOperations() {
  const all = useOperations();
  const [now, setNow] = useState(Date.now());
  const shown = all.filter((each) => staysVisible(each) || now - (each.ended ?? 0) < SUCCESS_VISIBLE_MS);
  const nextHideAt = Math.min(
    ...shown.flatMap((each) => (staysVisible(each) ? [] : [(each.ended ?? 0) + SUCCESS_VISIBLE_MS])),
  );
  useEffect(() => {
    if (!Number.isFinite(nextHideAt)) return;
    const timer = setTimeout(() => setNow(Date.now()), Math.max(0, nextHideAt - Date.now()) + 1);
    return () => clearTimeout(timer);
  }, [nextHideAt]);
  const last = shown.findLast(({ ended }) => ended !== undefined);
  return (
    <>
      {/* Screen readers announce that an operation has finished, but not each step. */}
      <p class="unseen" role="status">
        {last && `${operationTitleOf(last)}: ${describeProgress(last)}`}
      </p>
      {shown.length > 0 && (
        <section class="under-way" aria-label={t('Running operations')}>
          {shown.map((operation) => (
            <OperationPanel key={operation.id} operation={operation} />
          ))}
        </section>
      )}
    </>
  );
}

/**
 * Peers store these operations under the same ID as the UI, so that a link to them works for other
 * users.
 */
const SHAREABLE_METHODS = ['Deploy', 'Destroy', 'Rollback'];

const FINAL_STATES = ['DONE', 'FAILED', 'UNDONE'];
const currentStepOf = ({ steps }: UiOperation) =>
  Object.values(steps).findLast(({ state }) => !FINAL_STATES.includes(String(state)));

export const operationTitleOf = ({ plan, method }: UiOperation) =>
  `${translateTerm(plan?.operation ?? method.toLowerCase())} ${plan?.app ?? ''}`.trim();

export function describeProgress(operation: UiOperation): string {
  const { ended, error, begun, plan } = operation;
  if (error) return error.code === 'cancelled' ? t('cancelled') : t('failed');
  if (ended !== undefined) return t('done in {}', formatTimeSpan(ended - begun));
  const step = currentStepOf(operation);
  if (step) return t('{} on {}', step.title, step.node);
  return plan ? '' : t('computing the plan');
}

function OperationPanel({ operation }: { operation: UiOperation }) {
  const { id, method, plan, steps, ended, error, warnings, output } = operation;
  const [callError, setCallError] = useState<ApiError>();
  const send = (command: 'cancel' | 'forget') => void callApi(command, { id }).catch(setCallError);
  const done = Object.values(steps).filter(({ state }) => state === 'DONE').length;
  const total = plan?.steps.length ?? 0;
  const title = operationTitleOf(operation);
  return (
    <details
      class={error ? 'one failed' : 'one'}
      open={error !== undefined || warnings.length > 0 || operation.load !== undefined}
    >
      <summary>
        <b>{title}</b>
        {ended === undefined && (
          <progress max={Math.max(1, total)} value={total === 0 ? undefined : done} aria-label={title} />
        )}
        <span>{describeProgress(operation)}</span>
        {ended === undefined && <span class="soft detail">{currentStepOf(operation)?.detail}</span>}
      </summary>
      <ErrorAlert error={error} />
      {error?.code === 'unavailable' && plan && (
        <p>
          {rich(
            'The operation may have continued after the connection was lost. See the {} for its outcome.',
            <a href="#/history">{t('history')}</a>,
          )}
        </p>
      )}
      <ErrorAlert error={callError} />
      {ended === undefined ? (
        <button type="button" onClick={() => send('cancel')}>
          {t('Cancel and undo')}
        </button>
      ) : (
        <button type="button" onClick={() => send('forget')}>
          {t('Close')}
        </button>
      )}
      <Warnings warnings={warnings} />
      {error && output.length > 0 && <OperationOutput operation={operation} />}
      {operation.load && <DrillCharts load={operation.load} />}
      <OperationSteps operation={operation} />
      {plan && SHAREABLE_METHODS.includes(method) && (
        <p>
          <a href={operationLinkOf(plan.app, id)}>{t('Shareable link')}</a>
        </p>
      )}
    </details>
  );
}

/** Lists the steps of an operation's plan with their states. */
export const OperationSteps = ({ operation: { plan, steps, ended } }: { operation: UiOperation }) => (
  <ol class="steps">
    {(plan?.steps ?? []).map((step) => {
      const last = String(steps[step.id]?.state ?? '').toLowerCase();
      // An aborted operation sends no final state for the steps that were running.
      const state = ended !== undefined && last === 'running' ? '' : last;
      return (
        <li key={step.id} class={state}>
          <span>{step.node}</span> {step.title} <span class="soft">{translateTerm(state)}</span>
        </li>
      );
    })}
  </ol>
);

/**
 * Shows the recent output of the steps, scrolled to the bottom, where the cause of a failure is.
 */
export function OperationOutput({ operation: { output } }: { operation: UiOperation }) {
  const box = useRef<HTMLElement>(null);
  useEffect(() => box.current?.scrollTo(0, box.current.scrollHeight), [output.length]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
    <section class="log" ref={box} tabIndex={0} aria-label={t('Recent output')}>
      {output.join('\n')}
    </section>
  );
}
