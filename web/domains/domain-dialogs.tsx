import { useState } from 'preact/hooks';
import type { AppDialogProps } from '../app-settings/dialog-slot.tsx';
import { REDEPLOY_NOTE } from '../app-settings/settings.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import type { DomainRow } from './addresses.ts';
import { domainArgument, upstreamOf } from './addresses.ts';
import { DomainFields } from './domain-fields.tsx';

/** Adds a domain, or changes the target of the domain in `row`. */
export function DomainDialog({ app, row, onClose }: AppDialogProps & { row?: DomainRow }) {
  const [value, setValue] = useState({ domain: row?.address ?? '', upstream: '' });
  const domain = domainArgument(value.domain, value.upstream);
  const isComplete = row ? value.upstream !== '' : domain !== '';
  const call = {
    method: 'Up',
    request: { app: app.name, addDomains: [domain] },
    command: ['domain', 'add', app.name, domain],
    hasLabelFlags: true,
  };
  return (
    <OperationDialog
      title={row ? t('Change the target') : t('Add a domain')}
      subject={row?.address}
      description={REDEPLOY_NOTE}
      submitLabel={t('Apply and deploy')}
      call={isComplete ? call : undefined}
      onClose={onClose}
    >
      {row ? (
        <TextField
          label={t('Service and port')}
          example={upstreamOf(row.entrance)}
          value={value.upstream}
          onChange={(text) => setValue({ ...value, upstream: text.trim() })}
        />
      ) : (
        <DomainFields value={value} onChange={(changes) => setValue({ ...value, ...changes })} />
      )}
    </OperationDialog>
  );
}

export const RemoveDomainDialog = ({ app, address, onClose }: AppDialogProps & { address: string }) => (
  <OperationDialog
    title={t('Remove the domain')}
    subject={address}
    description={REDEPLOY_NOTE}
    isDanger
    onClose={onClose}
    call={{
      method: 'Up',
      request: { app: app.name, removeDomains: [address] },
      command: ['domain', 'remove', app.name, address],
    }}
  />
);
