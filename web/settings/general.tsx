import { Plus, SearchX } from 'lucide';
import { useState } from 'preact/hooks';
import type { ClusterSetting__Output as ClusterSetting } from '../../src/generated/covey/v1/ClusterSetting.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { AddressListDialog } from './address-list-dialog.tsx';
import { describeSetting, SETTING_GROUPS, settingGroupOf } from './catalog.ts';
import { SettingList } from './list.tsx';
import { RegistryDialog } from './registry-dialog.tsx';
import type { SettingsProps } from './store.ts';
import { listSettings } from './values.ts';

function searchTextOf({ key, value }: ClusterSetting): string {
  const { title, description } = describeSetting(key);
  return [key, value, title, description, SETTING_GROUPS[settingGroupOf(key)]].join(' ').toLowerCase();
}

/** Shows all cluster settings in groups. */
export function GeneralSettings({ initialFilter, ...store }: SettingsProps & { initialFilter: string }) {
  const [filter, setFilter] = useState(initialFilter);
  const query = filter.trim().toLowerCase();
  const matches = listSettings(store.config).filter((setting) => searchTextOf(setting).includes(query));
  const cards = Object.entries(SETTING_GROUPS).flatMap(([group, title]) => {
    const settings = matches.filter(({ key }) => settingGroupOf(key) === group);
    const named = NAMED_GROUPS[group];
    const canAdd = named !== undefined && title.toLowerCase().includes(query);
    if (settings.length === 0 && !canAdd) return [];
    return (
      <Card
        key={group}
        title={title}
        description={settings.length === 0 && named?.emptyText}
        actions={canAdd && <AddEntry group={named} {...store} />}
      >
        {settings.length > 0 && <SettingList settings={settings} {...store} />}
      </Card>
    );
  });
  return (
    <>
      <div class="row">
        <FilterField label={t('Filter settings')} value={filter} onChange={setFilter} />
      </div>
      {cards.length > 0 ? (
        cards
      ) : (
        <Empty
          icon={SearchX}
          title={t('No setting matches this filter.')}
          description={t('Other settings belong in /etc/covey/covey.yml on each node.')}
        />
      )}
    </>
  );
}

interface NamedGroup {
  title: string;
  emptyText: string;
  Dialog: typeof AddressListDialog;
}

/** The groups to which an admin adds entries on this page. */
const NAMED_GROUPS: Readonly<Record<string, NamedGroup>> = {
  registry: {
    title: t('Add a registry'),
    emptyText: t('The cluster has no logins for private images.'),
    Dialog: RegistryDialog,
  },
  addresses: {
    title: t('Add an address list'),
    emptyText: t('A protected site or port can admit the clients of a list by its name.'),
    Dialog: AddressListDialog,
  },
};

function AddEntry({ group: { title, Dialog }, ...store }: SettingsProps & { group: NamedGroup }) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    useUi().isAdmin && (
      <>
        <Button isSmall icon={Plus} onClick={() => setIsOpen(true)}>
          {title}
        </Button>
        {isOpen && <Dialog {...store} onClose={() => setIsOpen(false)} />}
      </>
    )
  );
}
