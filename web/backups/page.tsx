import { linkTo } from '../../src/lib/ui-links.ts';
import { type PageProps, useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { PageHeader } from '../ui/layout.tsx';
import { AppBackups } from './app-backups.tsx';
import { BackedUpApps } from './apps.tsx';
import { BackupSettings } from './settings.tsx';
import { WithBackupStore } from './store.tsx';
import { TenantBackups } from './tenant.tsx';

/** The page `#/backups`. `#/backups/APP` lists the backups of an app, which may no longer exist. */
export function BackupsPage({ path: [name, ...path] }: PageProps) {
  const { isTenant, cluster } = useUi();
  if (isTenant)
    return (
      <>
        <PageHeader title={t('Backups')} />
        <TenantBackups apps={cluster.apps} />
      </>
    );
  if (name)
    return (
      <>
        <PageHeader title={appTitleOf({ name })} parent={{ title: t('Backups'), href: linkTo('backups') }} />
        <WithBackupStore>
          {(store) => (
            <AppBackups
              key={name}
              name={name}
              store={store}
              path={path}
              linkOf={(...segments) => linkTo('backups', name, ...segments)}
            />
          )}
        </WithBackupStore>
      </>
    );
  return (
    <>
      <PageHeader
        title={t('Backups')}
        description={t('Encrypted copies of your apps, stored outside the cluster.')}
      />
      <WithBackupStore>
        {(store) => (
          <>
            <BackupSettings store={store} />
            <BackedUpApps key={store.url} />
          </>
        )}
      </WithBackupStore>
    </>
  );
}
