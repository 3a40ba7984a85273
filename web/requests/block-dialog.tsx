import { useState } from 'preact/hooks';
import type { DescribeReply__Output as DescribeReply } from '../../src/generated/covey/v1/DescribeReply.ts';
import { formatBlock } from '../../src/lib/blocks.ts';
import { callApi } from '../api.ts';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { type Fetched, useFetched } from '../state.ts';
import { SelectField } from '../ui/fields.tsx';

const HOUR_MS = 3_600_000;

const DURATIONS = [
  ['1', t('1 hour')],
  ['24', t('1 day')],
  ['168', t('7 days')],
  ['', t('Until it is unblocked')],
] as const;

/** Returns the entries of the app's setting `block`. */
export const useBlocks = (app: string): Fetched<string[]> =>
  useFetched(async (signal) => {
    const { apps } = await callApi<DescribeReply>('Describe', { app }, signal);
    return apps[0]?.rows.find(({ key }) => key === 'block')?.items ?? [];
  }, app);

export function BlockDialog({
  app,
  client,
  isRemoval,
  onClose,
}: AppDialogProps & { client: string; isRemoval: boolean }) {
  const [hours, setHours] = useState<(typeof DURATIONS)[number][0]>('24');
  const [now] = useState(Date.now);
  const until = hours ? now + Number(hours) * HOUR_MS : Number.POSITIVE_INFINITY;
  const flags = isRemoval ? ['--remove'] : hours ? ['--for', `${hours}h`] : [];
  const call = {
    method: 'Block',
    request: { app: app.name, entries: [formatBlock({ client, until: isRemoval ? 0 : until })], wait: true },
    command: ['app', 'block', app.name, client, ...flags],
  };
  return (
    <OperationDialog
      title={isRemoval ? t('Unblock {}', client) : t('Block {}', client)}
      subject={appTitleOf(app)}
      description={t('No container is restarted.')}
      submitLabel={isRemoval ? t('Unblock') : t('Block')}
      call={call}
      awaitsResult
      onClose={onClose}
    >
      {!isRemoval && (
        <SelectField label={t('Duration')} value={hours} options={DURATIONS} onChange={setHours} />
      )}
    </OperationDialog>
  );
}
