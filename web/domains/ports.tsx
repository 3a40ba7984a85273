import { Lock, LockOpen } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { PlanReply__Output as PlanReply } from '../../src/generated/covey/v1/PlanReply.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import type { SummaryPort__Output as SummaryPort } from '../../src/generated/covey/v1/SummaryPort.ts';
import { callApi } from '../api.ts';
import { codeSourceOf } from '../app/source.ts';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { REDEPLOY_NOTE } from '../app-settings/settings.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { withoutCredentials } from '../new-app/command.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { useFetchedOnce } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { describeAccess, rulesOfPorts } from './access.ts';
import { describePortReach, isClosablePort, portLabelOf } from './port-text.ts';
import { ProtectPortDialog, UnprotectPortDialog } from './protection.tsx';

/** Lists the ports in the app's record. Only a plan has the others, and a plan locks the app. */
export function PortsCard({ app, settings }: { app: App; settings: SettingsReply }) {
  const { canAct } = useUi();
  const canChange = canAct && settings.hasSettings;
  const [dialog, open] = useDialogSlot();
  const [inspected, setInspected] = useState<string>();
  const isInspected = inspected === app.deployId;
  const plan = useFetchedOnce(
    async (signal) =>
      isInspected ? await callApi<PlanReply>('Plan', { up: { app: app.name } }, signal) : undefined,
    String(isInspected),
  );
  const all = plan.data?.plan?.summary?.ports;
  const ports = (all ?? settings.routes?.ports ?? []).filter(
    ({ published }) => !settings.unpublished.includes(Number(published)),
  );
  const inspect = () => (isInspected ? plan.reload() : setInspected(app.deployId));
  const button = (change: PortChange, port: number) =>
    canChange && (
      <Button isSmall onClick={() => open(PortDialog, { app, change, port })}>
        {changeTitleOf(change, port)}
      </Button>
    );
  const protectionButtons = (port: number) =>
    canAct && (
      <>
        <Button
          isSmall
          variant="quiet"
          icon={Lock}
          label={t('Protect port {}', port)}
          onClick={() => open(ProtectPortDialog, { app, port })}
        />
        {app.protections.some((rule) => rule.port === port) && (
          <Button
            isSmall
            variant="quiet"
            icon={LockOpen}
            label={t('Remove the protection of {}', port)}
            onClick={() => open(UnprotectPortDialog, { app, port })}
          />
        )}
      </>
    );
  return (
    <Card
      title={t('Published ports')}
      actions={
        canChange &&
        !all && (
          <Button isSmall isBusy={isInspected && plan.isLoading} onClick={inspect}>
            {t('Show all ports')}
          </Button>
        )
      }
    >
      {ports.map((port) => (
        <PortRow key={portLabelOf(port)} title={portLabelOf(port)} state={describePort(app, port)}>
          {isForwarded(port) && isClosablePort(port) && protectionButtons(Number(port.published))}
          {isClosablePort(port) && button('unpublish', Number(port.published))}
        </PortRow>
      ))}
      {settings.unpublished.map((port) => (
        <PortRow key={port} title={`${port}`} state={t('Closed')}>
          {button('publish', port)}
        </PortRow>
      ))}
      {all?.length === 0 && <p class="muted">{t('The app publishes no ports.')}</p>}
      {!all && settings.routes?.ports.length === 0 && (
        <p class="muted">{t('The nodes forward no TCP port to this app.')}</p>
      )}
      {!all && <small>{t('Ports that Docker publishes directly, such as UDP ports, are not listed.')}</small>}
      <ErrorAlert error={plan.error} isNested />
      {dialog}
    </Card>
  );
}

const isForwarded = ({ reach, protocol }: SummaryPort): boolean =>
  reach === 'every-node' && protocol === 'tcp';

/** Returns where a port is open, and who can connect to it. */
function describePort({ protections }: App, port: SummaryPort): string {
  const reach = describePortReach(port);
  if (port.reach !== 'every-node' && port.reach !== 'master') return reach;
  const rules = isForwarded(port) ? rulesOfPorts(protections, port.published) : [];
  const access = port.published.includes('-')
    ? [describeAccess(undefined), ...rules.map((rule) => t('{}: {}', rule.port, describeAccess(rule)))]
    : [describeAccess(rules[0])];
  return [reach, ...access].join(' · ');
}

const PortRow = ({
  title,
  state,
  children,
}: {
  title: string;
  state: string;
  children: ComponentChildren;
}) => (
  <div class="row spread">
    <p>
      <code>{title}</code>
      <br />
      <small>{state}</small>
    </p>
    <div class="row">{children}</div>
  </div>
);

type PortChange = 'publish' | 'unpublish';

const changeTitleOf = (change: PortChange, port: number) =>
  change === 'publish' ? t('Open port {}', port) : t('Close port {}', port);

function PortDialog({ app, change, port, onClose }: AppDialogProps & { change: PortChange; port: number }) {
  const { repo } = codeSourceOf(app) ?? {};
  const source = repo && !repo.startsWith('covey:') ? [withoutCredentials(repo)] : [];
  const command = ['up', ...source, '--name', app.name, `--${change}`, `${port}`];
  return (
    <OperationDialog
      title={changeTitleOf(change, port)}
      description={REDEPLOY_NOTE}
      submitLabel={t('Apply and deploy')}
      call={{ method: 'Up', request: { app: app.name, [change]: [port] }, command }}
      onClose={onClose}
    />
  );
}
