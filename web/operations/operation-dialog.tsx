import { useEffect, useRef, useState } from 'preact/hooks';
import type { PlanReply__Output as PlanReply } from '../../src/generated/covey/v1/PlanReply.ts';
import { type ApiError, callApi } from '../api.ts';
import { formatCount, formatSize, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import type { CliCommand } from '../ui/code.tsx';
import { FormDialog, type FormDialogProps } from '../ui/dialog.tsx';
import { useBusy } from '../ui/use-busy.ts';
import { Warnings, warningsIn } from './warnings.tsx';

/** An API call, and the equivalent CLI command. */
export interface OperationCall {
  method: string;
  request: Record<string, unknown>;
  command: CliCommand;
}

/** The operations that the `Plan` call supports. */
const PLANNED_METHODS = [
  ...['Deploy', 'Up', 'Destroy', 'Snapshot', 'Restore', 'Migrate', 'Rollback'],
  ...['Stop', 'Start', 'Restart', 'Drain', 'Drill'],
];

/** How long the form must stay unchanged before the plan is requested. */
const PLAN_DEBOUNCE_MS = 800;

/** Starts an operation, which continues if the page is closed. Returns its request ID. */
export async function startOperation(method: string, request: object): Promise<string> {
  const { id } = await callApi<{ id: string }>('begin', { method, request });
  return id;
}

interface Props extends Omit<FormDialogProps, 'command' | 'onSubmit'> {
  /** Undefined while the form is incomplete. */
  call: OperationCall | undefined;
  onStarted?: (id: string) => void;
}

/** A dialog that shows the plan of an operation, and starts the operation on confirmation. */
export function OperationDialog({ call, onStarted, children, ...dialog }: Props) {
  const isPlanned = call !== undefined && PLANNED_METHODS.includes(call.method);
  const { plan, error, isLoading, requestPlan } = usePlan(isPlanned ? call : undefined);
  const needsPlan = isPlanned && !plan;
  const onSubmit = async () => {
    if (!call || needsPlan) return await requestPlan().then(() => 'stay');
    // `from` makes the peer reject the rollback if the release has changed since the plan.
    const from = call.method === 'Rollback' ? { from: plan?.plan?.from } : {};
    // The user has seen this warning, and confirms it by starting the operation.
    const discardWrites = warningsIn(plan?.plan).some(({ reason }) => reason === 'unprotected-writes');
    const consent = discardWrites ? { discardWrites } : {};
    const id = await startOperation(call.method, { ...call.request, ...from, ...consent });
    return onStarted?.(id);
  };
  return (
    <FormDialog
      {...dialog}
      command={call?.command}
      isIncomplete={!call}
      isLoading={isLoading}
      submitLabel={needsPlan && !isLoading ? t('Show the plan') : dialog.submitLabel}
      onSubmit={onSubmit}
    >
      {children}
      <div role="status" class="plan stack tight">
        {isLoading && <p class="muted">{t('Computing the plan. Nothing has changed yet.')}</p>}
        {plan && <PlanSummary reply={plan} isOpen={call?.method === 'Drain' || call?.method === 'Drill'} />}
      </div>
      <ErrorAlert error={error} />
    </FormDialog>
  );
}

/**
 * Fetches the plan for a call. Only one request runs at a time, because the peer holds the app's
 * lock and fetches the repository while it plans.
 */
export function usePlan(call: OperationCall | undefined) {
  const request = JSON.stringify(call && { [call.method.toLowerCase()]: call.request });
  const [result, setResult] = useState<{ request?: string; plan?: PlanReply; error?: ApiError }>({});
  const { isBusy: isLoading, runExclusive } = useBusy();
  const controller = useRef(new AbortController());
  const requestPlan = () =>
    runExclusive(async () => {
      if (request === undefined) return;
      setResult({});
      const pending = callApi<PlanReply>('Plan', JSON.parse(request), controller.current.signal).then(
        (plan) => ({ plan }),
        (error: ApiError) => ({ error }),
      );
      setResult({ request, ...(await pending) });
    });
  // Discard a result that belongs to an earlier version of the form.
  const { plan, error } = result.request === request ? result : {};
  useEffect(() => {
    if (call) void requestPlan();
    return () => controller.current.abort();
  }, []);
  useEffect(() => {
    if (!call || plan || error || isLoading) return;
    const timer = setTimeout(requestPlan, PLAN_DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [request, isLoading, result]);
  return { plan, error, isLoading, requestPlan };
}

/** Shows the estimates, warnings and steps of a plan. */
function PlanSummary({ reply, isOpen }: { reply: PlanReply; isOpen: boolean }) {
  const steps = reply.plan?.steps ?? [];
  const { bytes = -1, holdMs = -1 } = reply.plan?.expected ?? {};
  return (
    <>
      {bytes >= 0 && (
        <p>
          {t('About {} will be transferred, most of it while the app is still running.', formatSize(bytes))}
        </p>
      )}
      {holdMs >= 0 && (
        <p>
          {t(
            'Requests will be held for about {}, as they were last time.',
            formatTimeSpan(Math.max(holdMs, 1_000)),
          )}
        </p>
      )}
      <Warnings warnings={[...warningsIn(reply), ...warningsIn(reply.plan)]} />
      <details open={isOpen}>
        <summary>{formatCount(steps.length, 'step')}</summary>
        <ol class="steps">
          {steps.map((step) => (
            <li key={step.id}>
              <span class="step-title">{step.title}</span>
              <small>{step.node}</small>
            </li>
          ))}
        </ol>
      </details>
    </>
  );
}
