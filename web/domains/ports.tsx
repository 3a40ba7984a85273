import { DoorClosed, DoorOpen, Lock } from 'lucide';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { Entrance__Output as Entrance } from '../../src/generated/covey/v1/Entrance.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { ENTRANCE_TEXTS } from '../../src/lib/entrance-text.ts';
import { codeSourceOf } from '../app/source.ts';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { REDEPLOY_NOTE } from '../app-settings/settings.ts';
import { useUi } from '../context.ts';
import { t, translateImported } from '../i18n.ts';
import { withoutCredentials } from '../new-app/command.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { Button } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Table } from '../ui/table.tsx';
import { isOnSite } from './addresses.ts';
import {
  describeAdmitted,
  describeKind,
  describeName,
  describeUpstream,
  entranceKeyOf,
} from './entrance-text.ts';
import { ProtectPortDialog } from './rule-dialog.tsx';

/** Lists the entrances that are not sites: ports, the host network, links and shared networks. */
export function PortsSection({
  app,
  entrances,
  settings: { hasSettings, unpublished, routes },
}: {
  app: App;
  entrances: readonly Entrance[];
  settings: SettingsReply;
}) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const rows = entrances.filter((entrance) => !isOnSite(entrance));
  const actionsOf = ({ kind, name, clients }: Entrance) => {
    // The commands take a single port, and not a range.
    const [, digits, protocol] = /^(\d+)(\/\w+)?$/.exec(name) ?? [];
    if (!canAct || digits === undefined || (kind !== 'port' && kind !== 'haproxy')) return null;
    const port = Number(digits);
    const change = clients === 'nobody' ? 'publish' : 'unpublish';
    const items = [
      clients !== 'node' &&
        protocol === undefined && {
          title: t('Protect port {}', port),
          icon: Lock,
          onSelect: () => open(ProtectPortDialog, { app, port }),
        },
      hasSettings &&
        kind === 'port' && {
          title: changeTitleOf(change, port),
          icon: change === 'publish' ? DoorOpen : DoorClosed,
          onSelect: () => open(PortDialog, { app, change, port }),
        },
    ];
    return items.some(Boolean) && <Menu isSmall label={t('Actions for {}', name)} items={items} />;
  };
  return (
    <Section title={t('Ports and networks')}>
      <Table<Entrance>
        label={t('Ports and networks')}
        rows={rows}
        keyOf={entranceKeyOf}
        columns={[
          {
            title: t('Entrance'),
            cell: (entrance) => (
              <>
                {describeName(entrance)}
                <small>
                  {[describeUpstream(entrance), describeKind(entrance)].filter(Boolean).join(' · ')}
                </small>
              </>
            ),
          },
          { title: t('Open to'), cell: describeAdmitted },
          { title: t('Actions'), kind: 'actions', cell: actionsOf },
        ]}
        empty={
          <p class="muted">
            {routes?.isPartial
              ? translateImported(ENTRANCE_TEXTS.partial)
              : t('The app has no published ports, links or shared networks.')}
          </p>
        }
      />
      {routes?.isPartial && rows.length > 0 && (
        <p class="muted">{translateImported(ENTRANCE_TEXTS.partial)}</p>
      )}
      {routes?.isPartial && canAct && unpublished.length > 0 && (
        <div class="row">
          {unpublished.map((port) => (
            <Button key={port} isSmall onClick={() => open(PortDialog, { app, change: 'publish', port })}>
              {changeTitleOf('publish', port)}
            </Button>
          ))}
        </div>
      )}
      {dialog}
    </Section>
  );
}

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
