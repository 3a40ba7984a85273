import { useState } from 'preact/hooks';
import type { FailoverTest__Output as FailoverTest } from '../../src/generated/covey/v1/FailoverTest.ts';
import { callApi } from '../api.ts';
import { isScheduleValueValid } from '../backups/schedule.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatRelativeTime, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { showToast } from '../ui/toast.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';

/** Returns the schedule and the last result of an app's failover tests, if it has either. */
export const useFailoverTest = (app: string): FailoverTest | undefined =>
  useUi().cluster.status.failoverTests.find((each) => each.app === app);

export function describeFailoverTest(test: FailoverTest | undefined): string {
  if (!test?.when) return t('Never');
  const when = formatRelativeTime(test.when);
  if (!test.error && (test.comparison === 'damaged' || test.comparison === 'repaired'))
    return t('Found damage {} on {}', when, test.node);
  return test.error
    ? t('Failed {} on {}', when, test.node)
    : t('Passed {} on {}, up in {}', when, test.node, formatTimeSpan(test.tookMs));
}

/** Returns how the replica compared with the master, or undefined if there was nothing to compare. */
export function describeComparison(test: FailoverTest | undefined): string | undefined {
  const texts: Record<string, string> = {
    equal: t('The replica equals the master'),
    damaged: t('Damage found'),
    repaired: t('Damage found and repaired'),
    skipped: t('Not compared'),
  };
  return texts[test?.comparison ?? ''];
}

export const FailoverTestDialog = ({ app, onClose }: AppDialogProps) => (
  <OperationDialog
    title={t('Test the failover')}
    subject={appTitleOf(app)}
    description={t(
      'Compares the newest replica with the master. Then starts an isolated copy of the app from that replica, waits until the copy responds, and removes it. The app is not affected.',
    )}
    submitLabel={t('Start the test')}
    call={{ method: 'TestFailover', request: { app: app.name }, command: ['failover', 'test', app.name] }}
    onClose={onClose}
  />
);

export function FailoverTestScheduleDialog({ app, onClose }: AppDialogProps) {
  const current = useFailoverTest(app.name)?.everyMs;
  const [every, setEvery] = useState(current ? '' : '7d');
  const isValid = isScheduleValueValid('every', every);
  const hint = t('Such as 7d, or off.');
  const save = async () => {
    await callApi('ScheduleFailoverTest', { app: app.name, every });
    showToast(t('The schedule is saved.'));
  };
  return (
    <FormDialog
      title={t('Schedule failover tests')}
      subject={appTitleOf(app)}
      command={isValid ? ['failover', 'test', app.name, '--every', every] : undefined}
      submitLabel={t('Save')}
      isIncomplete={!isValid}
      onSubmit={save}
      onClose={onClose}
    >
      <TextField
        label={t('Time between two tests')}
        hint={hint}
        example={current ? t('Unchanged: {}', formatTimeSpan(current)) : ''}
        error={isValid || every === '' ? undefined : hint}
        value={every}
        onChange={(value) => setEvery(value.trim())}
      />
    </FormDialog>
  );
}
