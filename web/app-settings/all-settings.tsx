import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppSetting__Output as AppSetting } from '../../src/generated/covey/v1/AppSetting.ts';
import type { DescribeReply__Output as DescribeReply } from '../../src/generated/covey/v1/DescribeReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { useFetched } from '../state.ts';
import { Button } from '../ui/button.tsx';
import { TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { type AppDialogProps, useDialogSlot } from './dialog-slot.tsx';
import { REDEPLOY_NOTE } from './settings.ts';

/** Lists every setting that the peer describes, so a new one needs no code here. */
export function AllSettingsCard({ app }: { app: App }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const fetched = useFetched(
    (signal) => callApi<DescribeReply>('Describe', { app: app.name }, signal),
    app.name,
  );
  const editButton = (setting: AppSetting) =>
    setting.isChangeable && (
      <Button isSmall label={t('Edit {}', setting.key)} onClick={() => open(SettingDialog, { app, setting })}>
        {t('Edit')}
      </Button>
    );
  return (
    <Card title={t('All settings')}>
      <Loaded fetched={fetched}>
        {({ apps }) => (
          <Table<AppSetting>
            label={t('All settings')}
            rows={apps
              .flatMap(({ rows }) => rows)
              .filter(({ isChangeable, items }) => isChangeable || items.length > 0)}
            keyOf={({ key }) => key}
            columns={[
              { title: t('Setting'), cell: ({ key }) => <code>{key}</code> },
              { title: t('Value'), cell: ({ items }) => items.join(', ') },
              canAct && { title: t('Actions'), kind: 'actions', cell: editButton },
            ]}
          />
        )}
      </Loaded>
      {dialog}
    </Card>
  );
}

function SettingDialog({ app, setting, onClose }: AppDialogProps & { setting: AppSetting }) {
  const { key, example, deploys } = setting;
  const [value, setValue] = useState(setting.value);
  // The command is shown and copied, so it contains no secret.
  const shown = /^(variables|env-files)$/.test(key) || value.includes('password') ? 'VALUE' : value;
  const call = {
    method: 'Up',
    request: { app: app.name, settings: `${key}:\n${value.replace(/^/gm, '  ')}` },
    command: ['app', 'set', app.name, `${key}=${shown}`],
  };
  return (
    <OperationDialog
      title={t('Edit {}', key)}
      subject={appTitleOf(app)}
      description={deploys ? REDEPLOY_NOTE : t('No container is restarted.')}
      submitLabel={t('Save')}
      call={value === setting.value ? undefined : call}
      awaitsResult
      onClose={onClose}
    >
      <TextField
        label={t('Value')}
        hint={t('YAML, as under x-covey. An empty value resets the setting. Example: {}', example)}
        rows={4}
        value={value}
        onChange={setValue}
      />
    </OperationDialog>
  );
}
