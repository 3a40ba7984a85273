import { useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { Command } from '../ui/code.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';

/** Builds the command that adds a node. The browser cannot run it, because it needs SSH. */
export function AddNodeDialog({ onClose }: { onClose: () => void }) {
  const [address, setAddress] = useState('');
  const [zone, setZone] = useState('');
  const [isWitness, setIsWitness] = useState(false);
  const host = address.trim() || 'HOST';
  const options = [...(zone.trim() ? ['--zone', zone.trim()] : []), ...(isWitness ? ['--witness'] : [])];
  return (
    <Dialog
      title={t('Add a node')}
      description={t(
        'You need a Debian 12 or 13 server with root SSH access. Run this command on the machine from which you set up the cluster.',
      )}
      onClose={onClose}
    >
      <TextField label={t('SSH address')} example="root@server4" value={address} onChange={setAddress} />
      <TextField
        label={t('Zone')}
        hint={t('Optional. covey prefers to store a replica in another zone than its app.')}
        value={zone}
        onChange={setZone}
      />
      <Checkbox
        label={t('Witness: votes, but receives no apps or replicas')}
        value={isWitness}
        onChange={setIsWitness}
      />
      <Command command={['node', 'add', host.includes('@') ? host : `root@${host}`, ...options]} />
    </Dialog>
  );
}
