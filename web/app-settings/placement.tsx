import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { FailoverReply__Output as FailoverReply } from '../../src/generated/covey/v1/FailoverReply.ts';
import type { FailoverSettings__Output as FailoverSettings } from '../../src/generated/covey/v1/FailoverSettings.ts';
import { parseInterval } from '../../src/lib/durations.ts';
import { unlessInvalid } from '../../src/lib/errors.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { appTitleOf, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { optionalFlag } from '../new-app/command.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import type { AppDialogProps } from './dialog-slot.tsx';
import { useDialogSlot } from './dialog-slot.tsx';
import {
  describeComparison,
  describeFailoverTest,
  FailoverTestDialog,
  FailoverTestScheduleDialog,
  useFailoverTest,
} from './failover-test.tsx';
import { describeDurable, describeFailoverSettings, FAILOVER_COST } from './failover-text.ts';

export function PlacementCard({ app }: { app: App }) {
  const { canAct, openAction } = useUi();
  const [dialog, open] = useDialogSlot();
  const fetched = useFetched(
    (signal) => callApi<FailoverReply>('Failover', { app: app.name }, signal),
    app.name,
  );
  const settings = fetched.data?.settings;
  const test = useFailoverTest(app.name);
  return (
    <Card
      title={t('Placement')}
      actions={
        canAct && (
          <>
            <Button isSmall onClick={() => openAction({ kind: 'move', app, to: app.master })}>
              {t('Change the nodes')}
            </Button>
            {settings && (
              <Button isSmall onClick={() => open(FailoverDialog, { app, settings })}>
                {t('Configure failover')}
              </Button>
            )}
          </>
        )
      }
    >
      <Facts
        facts={[
          [t('Master'), app.master],
          [t('Replica'), app.slave || t('None')],
          [
            t('Failover'),
            settings && (
              <Badge tone={settings.automatic ? 'ok' : 'neutral'}>
                {settings.automatic ? t('Automatic') : t('Manual')}
              </Badge>
            ),
          ],
          [t('Durable writes'), settings && describeDurable(settings)],
          [t('Last failover test'), describeFailoverTest(test)],
          [t('Comparison of the data'), describeComparison(test)],
          [t('Time between two tests'), test?.everyMs ? formatTimeSpan(test.everyMs) : undefined],
          [t('Not replicated'), settings?.unreplicated.join(', ')],
        ]}
      />
      {settings && (
        <small>
          <InlineCode text={describeFailoverSettings(settings)} />
        </small>
      )}
      <Loaded fetched={fetched}>
        {({ obstacle }) =>
          obstacle && (
            <Alert tone="warn" title={t('A failover is not possible now')}>
              <p>{obstacle}</p>
            </Alert>
          )
        }
      </Loaded>
      {test?.comparison === 'damaged' && (
        <Alert tone="bad" title={t('Damage found')}>
          <p>{test.comparisonDetail}</p>
        </Alert>
      )}
      {test?.error && (
        <Alert tone="bad" title={t('The last failover test failed')}>
          <p>{test.error}</p>
        </Alert>
      )}
      {canAct && (app.slave || test) && (
        <div class="row">
          {app.slave && (
            <Button isSmall onClick={() => open(FailoverTestDialog, { app })}>
              {t('Test the failover')}
            </Button>
          )}
          <Button isSmall onClick={() => open(FailoverTestScheduleDialog, { app })}>
            {t('Schedule failover tests')}
          </Button>
        </div>
      )}
      {dialog}
    </Card>
  );
}

const durationError = (text: string) =>
  text === '' || unlessInvalid(() => parseInterval(text))
    ? undefined
    : t('Use a duration such as 30s, 15m or 2h.');
const switchOf = (isOn: boolean) => (isOn ? 'on' : 'off');

function FailoverDialog({ app, settings, onClose }: AppDialogProps & { settings: FailoverSettings }) {
  const [isOn, setIsOn] = useState(settings.automatic || settings.suspension !== '');
  const [rebuild, setRebuild] = useState(settings.rebuild);
  const [typed, setTyped] = useState({ after: '', maxAge: '' });
  const { after, maxAge } = isOn ? typed : { after: '', maxAge: '' };
  const bind = (key: keyof typeof typed, currentMs: number) => ({
    value: typed[key],
    example: currentMs > 0 ? t('Unchanged: {}', formatTimeSpan(currentMs)) : t('Automatic'),
    error: durationError(typed[key]),
    onChange: (text: string) => setTyped({ ...typed, [key]: text.trim() }),
  });
  const call = {
    method: 'SetFailover',
    request: { app: app.name, failover: switchOf(isOn), rebuild: switchOf(rebuild), after, maxAge },
    command: [
      'failover',
      switchOf(isOn),
      app.name,
      rebuild ? '--rebuild' : '--no-rebuild',
      ...optionalFlag('--after', after),
      ...optionalFlag('--max-age', maxAge),
    ],
  };
  return (
    <OperationDialog
      title={t('Configure failover')}
      subject={appTitleOf(app)}
      description={t('No container is restarted.')}
      submitLabel={t('Save')}
      call={durationError(after) || durationError(maxAge) ? undefined : call}
      onClose={onClose}
    >
      <Checkbox label={t('Fail over automatically')} value={isOn} onChange={setIsOn} />
      {isOn && (
        <>
          <p class="muted">{FAILOVER_COST}</p>
          <div class="grid">
            <TextField label={t('Delay (at least 10s)')} {...bind('after', settings.afterMs)} />
            <TextField label={t('Maximum age of the replica')} {...bind('maxAge', settings.maxAgeMs)} />
          </div>
        </>
      )}
      <Checkbox label={t('Replace a missing replica automatically')} value={rebuild} onChange={setRebuild} />
    </OperationDialog>
  );
}
