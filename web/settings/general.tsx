import { Plus, SearchX } from 'lucide';
import { useState } from 'preact/hooks';
import type { ClusterSetting__Output as ClusterSetting } from '../../src/generated/covey/v1/ClusterSetting.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { FilterField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { describeSetting, SETTING_GROUPS, settingGroupOf } from './catalog.ts';
import { SettingList } from './list.tsx';
import { RegistryDialog } from './registry-dialog.tsx';
import type { SaveSettings, SettingsProps } from './store.ts';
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
    const canAdd = group === 'registry' && title.toLowerCase().includes(query);
    if (settings.length === 0 && !canAdd) return [];
    return (
      <Card
        key={group}
        title={title}
        description={settings.length === 0 && t('The cluster has no logins for private images.')}
        actions={canAdd && <AddRegistry save={store.save} />}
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

function AddRegistry({ save }: { save: SaveSettings }) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    useUi().isAdmin && (
      <>
        <Button isSmall icon={Plus} onClick={() => setIsOpen(true)}>
          {t('Add a registry')}
        </Button>
        {isOpen && <RegistryDialog save={save} onClose={() => setIsOpen(false)} />}
      </>
    )
  );
}
