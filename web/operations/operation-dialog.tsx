import { useEffect, useRef, useState } from 'preact/hooks';
import type { PlanReply__Output as PlanReply } from '../../src/generated/covey/v1/PlanReply.ts';
import type { SummaryLabel__Output as SummaryLabel } from '../../src/generated/covey/v1/SummaryLabel.ts';
import { ApiError, callApi } from '../api.ts';
import { LabelChoiceFields } from '../domains/label-choices.tsx';
import { type LabelChoices, labelOptions, NO_LABEL_CHOICES } from '../domains/label-options.ts';
import { formatCount, formatSize, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { waitForOperation } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { FormDialog, type FormDialogProps } from '../ui/dialog.tsx';
import { Checkbox } from '../ui/fields.tsx';
import { useBusy } from '../ui/use-busy.ts';
import { EntranceChanges } from './entrances.tsx';
import { OpenChoices, useOpenChoices } from './open-choices.tsx';
import type { OperationCall } from './operation-call.ts';
import { ServiceChanges } from './service-changes.tsx';
import { SettingChanges } from './setting-changes.tsx';
import { Warnings, warningsIn } from './warnings.tsx';

/** The operations that the `Plan` call supports. */
const PLANNED_METHODS = [
  ...['Deploy', 'Up', 'Destroy', 'Snapshot', 'Restore', 'Migrate', 'Rollback'],
  ...['Stop', 'Start', 'Restart', 'Drain', 'Drill'],
  ...['Rename', 'ChangeSource', 'RestoreInto', 'Protect'],
];

/** These are planned only on request, so that the nodes do not act on a half-typed name or URL. */
const MANUALLY_PLANNED_METHODS = ['Rename', 'ChangeSource', 'RestoreInto'];

/** The field with which each operation accepts that the app continues without its unprotected writes. */
const WRITES_CONSENT_FIELDS: Record<string, string> = {
  Deploy: 'discardWrites',
  Up: 'discardWrites',
  Rollback: 'discardWrites',
  Rename: 'discardWrites',
  ChangeSource: 'discardWrites',
};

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
  /** Closes the dialog only after the operation has succeeded, so that an error leaves the form as it is. */
  awaitsResult?: boolean;
}

/** A dialog that shows the plan of an operation, and starts the operation on confirmation. */
export function OperationDialog({ call: formCall, onStarted, awaitsResult, children, ...dialog }: Props) {
  // A choice applies only to the domain or the file for which the user has made it.
  const form = JSON.stringify(formCall?.request);
  const [chosen, setChosen] = useState({ form, labels: NO_LABEL_CHOICES });
  const labels = chosen.form === form ? chosen.labels : NO_LABEL_CHOICES;
  const opening = useOpenChoices(formCall && withLabelChoices(formCall, labels));
  const { call } = opening;
  const isPlanned = call !== undefined && PLANNED_METHODS.includes(call.method);
  const { plan, error, undecided, isLoading, requestPlan } = usePlan(isPlanned ? call : undefined);
  const needsPlan = isPlanned && !plan;
  const consentField = WRITES_CONSENT_FIELDS[call?.method ?? ''];
  // The message names the paths, so a plan with other paths needs a new confirmation.
  const loss =
    consentField && warningsIn(plan?.plan).find(({ reason }) => reason === 'unprotected-writes')?.message;
  const [acceptedLoss, setAcceptedLoss] = useState('');
  const conversion = warningsIn(plan?.plan).some(({ reason }) => reason === 'database-conversion');
  const [isConversionAccepted, setConversionAccepted] = useState(false);
  const onSubmit = async () => {
    if (!call || needsPlan) return await requestPlan().then(() => 'stay');
    // `from` makes the peer reject the rollback if the release has changed since the plan.
    const from = call.method === 'Rollback' ? { from: plan?.plan?.from } : {};
    const consent = { ...(loss && { [consentField]: true }), ...(conversion && { convertDatabases: true }) };
    const id = await startOperation(call.method, { ...call.request, ...from, ...consent });
    if (awaitsResult) await assertSucceeds(id);
    return onStarted?.(id);
  };
  return (
    <FormDialog
      {...dialog}
      command={call?.command}
      isIncomplete={!call || Boolean(loss && loss !== acceptedLoss) || (conversion && !isConversionAccepted)}
      isLoading={isLoading}
      submitLabel={needsPlan && !isLoading ? t('Show the plan') : dialog.submitLabel}
      onSubmit={onSubmit}
    >
      {children}
      <LabelChoiceFields
        undecided={undecided}
        value={labels}
        onChange={(changed) => setChosen({ form, labels: changed })}
      />
      <div role="status" class="plan stack tight">
        {isLoading && <p class="muted">{t('Computing the plan. Nothing has changed yet.')}</p>}
        {plan && <PlanSummary reply={plan} isOpen={call?.method === 'Drain' || call?.method === 'Drill'} />}
      </div>
      {loss && (
        <Checkbox
          label={t("Continue without the app's changes")}
          value={loss === acceptedLoss}
          onChange={(isOn) => setAcceptedLoss(isOn ? loss : '')}
        />
      )}
      {conversion && (
        <Checkbox
          label={t('Show the maintenance page and convert the database')}
          value={isConversionAccepted}
          onChange={setConversionAccepted}
        />
      )}
      {undecided.length === 0 && <ErrorAlert error={error} />}
      <OpenChoices choices={opening} error={error} />
    </FormDialog>
  );
}

/** Waits for an operation. Its error is thrown, and no longer shown as a toast. */
async function assertSucceeds(id: string): Promise<void> {
  const { error } = await waitForOperation(id);
  if (!error) return;
  await callApi('forget', { id });
  throw new ApiError(error);
}

function withLabelChoices(call: OperationCall, choices: LabelChoices): OperationCall {
  if (!call.hasLabelFlags || typeof call.command === 'string') return call;
  const { fields, flags } = labelOptions(choices);
  return { ...call, request: { ...call.request, ...fields }, command: [...call.command, ...flags] };
}

interface PlanResult {
  plan?: PlanReply;
  error?: ApiError;
  /** The proxy labels that have caused the error. */
  undecided?: readonly SummaryLabel[];
}

const fetchPlan = (request: object, signal: AbortSignal): Promise<PlanResult> =>
  callApi<PlanReply>('Plan', request, signal).then(
    (plan) => ({ plan }),
    (error: ApiError) => ({ error }),
  );

/**
 * Fetches the plan for a call. Only one request runs at a time, because the peer holds the app's
 * lock and fetches the repository while it plans.
 */
export function usePlan(call: OperationCall | undefined) {
  const request = JSON.stringify(call && { [call.method.toLowerCase()]: call.request });
  const [result, setResult] = useState<PlanResult & { request?: string }>({});
  const { isBusy: isLoading, runExclusive } = useBusy();
  const controller = useRef(new AbortController());
  const requestPlan = () =>
    runExclusive(async () => {
      if (request === undefined) return;
      setResult(({ undecided = [] }) => ({ undecided }));
      const { signal } = controller.current;
      const fetched = await fetchPlan(JSON.parse(request), signal);
      // An error has only a text. A plan that lists its problems has the labels as fields.
      const listed =
        call?.hasLabelFlags && fetched.error?.code === 'invalid'
          ? await fetchPlan({ up: { ...call.request, listProblems: true } }, signal)
          : {};
      setResult({ request, ...fetched, undecided: listed.plan?.plan?.summary?.undecidedLabels ?? [] });
    });
  // Discard a result that belongs to an earlier version of the form.
  const { plan, error } = result.request === request ? result : {};
  const isAutomatic = call !== undefined && !MANUALLY_PLANNED_METHODS.includes(call.method);
  useEffect(() => {
    if (isAutomatic) void requestPlan();
    return () => controller.current.abort();
  }, []);
  useEffect(() => {
    if (!isAutomatic || plan || error || isLoading) return;
    const timer = setTimeout(requestPlan, PLAN_DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [request, isLoading, result]);
  return { plan, error, undecided: result.undecided ?? [], isLoading, requestPlan };
}

/** Shows the estimates, changed services and entrances, warnings and steps of a plan. */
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
      <SettingChanges changes={reply.plan?.changes ?? []} />
      <ServiceChanges
        services={reply.plan?.services ?? []}
        restoresData={Boolean(reply.plan?.restoresData)}
      />
      <EntranceChanges changes={reply.plan?.entrances?.changes ?? []} />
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
