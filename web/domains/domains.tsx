import { Globe, Lock, Pencil, Plus, Stethoscope, Trash2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import type { SiteCertificatesReply__Output as SiteCertificatesReply } from '../../src/generated/covey/v1/SiteCertificatesReply.ts';
import { callApi } from '../api.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Section } from '../ui/layout.tsx';
import { Menu } from '../ui/menu.tsx';
import { Empty } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import type { DomainRow } from './addresses.ts';
import { domainRowsOf } from './addresses.ts';
import { CertificateProblem, CertificateState } from './certificates.tsx';
import { DomainCheckDialog } from './check-dialog.tsx';
import { DnsAdvice, DnsBadge } from './dns.tsx';
import { DomainDialog, RemoveDomainDialog } from './domain-dialogs.tsx';
import { describeAdmitted, describeUpstream, entranceKeyOf } from './entrance-text.ts';
import { ProtectDialog } from './rule-dialog.tsx';

export function DomainsSection({ app, settings }: { app: App; settings: SettingsReply }) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const { data, error } = useFetched(
    (signal) => callApi<SiteCertificatesReply>('SiteCertificates', { app: app.name }, signal),
    app.name,
  );
  const certificates = data?.certificates ?? [];
  // A path has the DNS record and the certificate of its site.
  const certificateOf = ({ entrance, host }: DomainRow) =>
    entrance.kind === 'site' && (
      <CertificateState certificate={certificates.find((each) => each.host === host)} />
    );
  const dnsOf = ({ entrance, dns }: DomainRow) => entrance.kind === 'site' && <DnsBadge dns={dns} />;
  const accessOf = ({ entrance }: DomainRow) => <div>{describeAdmitted(entrance)}</div>;
  const actionsOf = (row: DomainRow) => (
    <Menu
      isSmall
      label={t('Actions for {}', row.address)}
      items={[
        {
          title: t('Check the domain'),
          icon: Stethoscope,
          onSelect: () => open(DomainCheckDialog, { site: row.entrance.name }),
        },
        canAct &&
          row.isStored && {
            title: t('Change the target'),
            icon: Pencil,
            onSelect: () => open(DomainDialog, { app, row }),
          },
        canAct && {
          title: t('Protect'),
          icon: Lock,
          onSelect: () => open(ProtectDialog, { app, site: row.entrance.name }),
        },
        canAct &&
          row.isStored && {
            title: t('Remove the domain'),
            icon: Trash2,
            isDanger: true,
            onSelect: () => open(RemoveDomainDialog, { app, address: row.address }),
          },
      ]}
    />
  );
  return (
    <Section
      title={t('Domains')}
      actions={
        canAct &&
        settings.hasSettings && (
          <Button icon={Plus} onClick={() => open(DomainDialog, { app })}>
            {t('Add a domain')}
          </Button>
        )
      }
    >
      <Table<DomainRow>
        label={t('Domains')}
        rows={domainRowsOf(app.urls, settings)}
        keyOf={({ entrance }) => entranceKeyOf(entrance)}
        columns={[
          {
            title: t('Address'),
            cell: (row) => (
              <AddressCell row={row}>
                {dnsOf(row)}
                {certificateOf(row)}
                {accessOf(row)}
              </AddressCell>
            ),
          },
          { title: t('Open to'), from: 'medium', cell: accessOf },
          { title: t('DNS'), from: 'medium', cell: dnsOf },
          { title: t('Certificate'), from: 'medium', cell: certificateOf },
          { title: t('Actions'), kind: 'actions', cell: actionsOf },
        ]}
        empty={
          <Empty
            icon={Globe}
            title={t('No domains')}
            description={t('covey serves each domain on every node, and obtains its certificate.')}
          />
        }
      />
      <DnsAdvice states={settings.routes?.dns ?? []} />
      {certificates.map((each) => each.problem && <CertificateProblem key={each.host} certificate={each} />)}
      <ErrorAlert error={error} isNested />
      {dialog}
    </Section>
  );
}

/** @param children the DNS state, the certificate and the access, for a table that is too narrow for their columns */
const AddressCell = ({ row, children }: { row: DomainRow; children: ComponentChildren }) => (
  <>
    {row.address.includes('*') ? (
      row.address
    ) : (
      <a href={row.url} target="_blank" rel="noreferrer">
        {row.address}
      </a>
    )}
    <small>
      {[
        describeUpstream(row.entrance),
        row.entrance.kind === 'site' && !row.isStored && t('from the compose file'),
      ]
        .filter(Boolean)
        .join(' · ')}
    </small>
    <div class="row domain-states">{children}</div>
  </>
);
