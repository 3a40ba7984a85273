import { useState } from 'preact/hooks';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../src/generated/covey/v1/BackupStoreReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { showToast } from '../ui/toast.tsx';
import { buildScheduleChange, isScheduleValueValid, type ScheduleField, scheduleFormOf } from './schedule.ts';

export function ScheduleDialog({ store, onClose }: { store: BackupStoreReply; onClose: () => void }) {
  const [before] = useState(() => scheduleFormOf(store));
  const [form, setForm] = useState(before);
  const change = buildScheduleChange(before, form);
  const mayDelete = form.keep !== before.keep && form.keep !== 'off';
  const field = (name: ScheduleField, label: string, hint: string) => (
    <TextField
      label={label}
      hint={hint}
      error={isScheduleValueValid(name, form[name]) ? undefined : hint}
      value={form[name]}
      onChange={(value) => setForm({ ...form, [name]: value.trim() })}
    />
  );
  const save = async () => {
    await callApi('SetBackupStore', change?.request);
    showToast(t('The backup schedule is saved.'));
  };
  return (
    <FormDialog
      title={t('Schedule and retention')}
      description={t('An app can override the interval and the retention in its compose file.')}
      command={change?.command}
      submitLabel={t('Save')}
      isDanger={mayDelete}
      isIncomplete={!change}
      onSubmit={save}
      onClose={onClose}
    >
      <div class="grid">
        {field('every', t('Backup interval'), t('Such as 6h or 1d, or off.'))}
        {field('prove', t('Verification interval'), t('Such as 7d, or off.'))}
        {field('between', t('Start only between'), t('Such as 22:00-06:00, or empty.'))}
        {field('zone', t('Time zone'), t('Such as Europe/Berlin.'))}
      </div>
      {field(
        'keep',
        t('Retention'),
        t(
          '1d:1w:4w retains all backups for a day, one per day for a week, and one per week for four weeks. off retains all.',
        ),
      )}
      {mayDelete && (
        <Alert
          tone="warn"
          title={t('Existing backups that the new pattern does not retain will be deleted.')}
        />
      )}
      {field('limit', t('Upload limit'), t('In KiB/s per node. 0 is unlimited.'))}
    </FormDialog>
  );
}
