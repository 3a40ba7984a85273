import { Circle, CircleCheck, CircleX, type IconNode, LoaderCircle, Undo2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import type { UiOperation } from '../../src/ui/operations.ts';
import { type ApiError, callApi } from '../api.ts';
import { InstalledTemplate } from '../catalog/installed.tsx';
import { DrillCharts } from '../charts/drill-charts.tsx';
import { formatDuration } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { Alert, ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { classes } from '../ui/classes.ts';
import { CodeBlock, CopyButton } from '../ui/code.tsx';
import { Icon } from '../ui/icon.tsx';
import { Card } from '../ui/layout.tsx';
import { showToast } from '../ui/toast.tsx';
import type { Tone } from '../ui/tone.ts';
import { describeProgress } from './progress.ts';
import { RehearsalResult } from './rehearsal.tsx';
import { RequestWait } from './request-wait.tsx';
import { Warnings } from './warnings.tsx';

const STEP_MARKS: Record<string, { icon: IconNode; tone: Tone }> = {
  RUNNING: { icon: LoaderCircle, tone: 'busy' },
  DONE: { icon: CircleCheck, tone: 'ok' },
  FAILED: { icon: CircleX, tone: 'bad' },
  UNDOING: { icon: LoaderCircle, tone: 'warn' },
  UNDONE: { icon: Undo2, tone: 'neutral' },
};

/** Cancels an operation of this web UI, or removes a finished one from its list. */
export const controlOperation = (command: 'cancel' | 'forget', id: string): Promise<unknown> =>
  callApi(command, { id }).catch((error: ApiError) => showToast(error.message, 'bad'));

export const CancelButton = ({ id }: { id: string }) => (
  <Button isSmall onClick={() => controlOperation('cancel', id)}>
    {t('Cancel and undo')}
  </Button>
);

/** Shows the outcome or the current step of an operation, followed by its output and its steps. */
export function OperationDetails({
  operation,
  actions,
}: {
  operation: UiOperation;
  actions?: ComponentChildren;
}) {
  const { error, ended, warnings, load, plan, steps } = operation;
  const output = operation.output.join('\n');
  const isRunning = ended === undefined;
  return (
    <>
      {error ? (
        <ErrorAlert error={error} />
      ) : (
        <Alert tone={isRunning ? 'busy' : 'ok'} title={describeProgress(operation)} actions={actions}>
          {isRunning && <OperationProgress operation={operation} />}
        </Alert>
      )}
      {operation.rehearsal && !isRunning && !error && <RehearsalResult operation={operation} />}
      {operation.template && !operation.rehearsal && operation.outcome && (
        <InstalledTemplate app={operation.app} />
      )}
      {operation.outcome?.wait && <RequestWait wait={operation.outcome.wait} />}
      <Warnings warnings={warnings} />
      {load && <DrillCharts load={load} />}
      <div class={classes('grid operation-details', output !== '' && 'two')}>
        {output && (
          <Card title={t('Output')} actions={<CopyButton text={output} label={t('Copy the output')} />}>
            <CodeBlock label={t('Output')} followsEnd>
              {output}
            </CodeBlock>
          </Card>
        )}
        {(plan || Object.keys(steps).length > 0) && (
          <Card title={t('Steps')}>
            <Steps operation={operation} />
          </Card>
        )}
      </div>
    </>
  );
}

export function OperationProgress({ operation: { plan, steps } }: { operation: UiOperation }) {
  const planned = plan?.steps ?? [];
  const done = planned.filter(({ id }) => steps[id]?.state === 'DONE');
  return <progress max={Math.max(1, planned.length)} value={done.length} aria-label={t('Progress')} />;
}

/** Returns the steps that prepared the plan, such as the build, followed by those of the plan. */
function allStepsOf({ plan, steps }: Pick<UiOperation, 'plan' | 'steps'>) {
  const planned = plan?.steps ?? [];
  return [...Object.values(steps).filter(({ id }) => !planned.some((each) => each.id === id)), ...planned];
}

const Steps = ({ operation, operation: { steps, ended } }: { operation: UiOperation }) => (
  <ol class="steps">
    {allStepsOf(operation).map(({ id, title, node }) => {
      const { state: last = '', elapsedMs = 0 } = steps[id] ?? {};
      // An aborted operation sends no final state for the steps that were running.
      const state = ended !== undefined && (last === 'RUNNING' || last === 'UNDOING') ? '' : last;
      const { icon = Circle, tone = 'neutral' } = STEP_MARKS[state] ?? {};
      return (
        <li key={id} data-tone={tone}>
          <Icon icon={icon} isSpinning={icon === LoaderCircle} />
          <span class={classes('step-title', tone === 'neutral' && 'muted')}>{title}</span>
          <span class="visually-hidden">{translateTerm(state.toLowerCase())}</span>
          <small>{node}</small>
          <small class="step-time">{elapsedMs > 0 && formatDuration(elapsedMs)}</small>
        </li>
      );
    })}
  </ol>
);
