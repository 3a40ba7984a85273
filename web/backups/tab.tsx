import { appLinkOf } from '../../src/lib/ui-links.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { useUi } from '../context.ts';
import { AppBackups } from './app-backups.tsx';
import { WithBackupStore } from './store.tsx';
import { TenantBackups } from './tenant.tsx';

/** The tab `#/app/APP/backups`. */
export const BackupsTab = ({ app: { name }, path }: AppTabProps) =>
  useUi().isTenant ? (
    <TenantBackups apps={[{ name }]} />
  ) : (
    <WithBackupStore>
      {(store) => (
        <AppBackups
          name={name}
          store={store}
          path={path}
          linkOf={(...segments) => appLinkOf(name, 'backups', ...segments)}
        />
      )}
    </WithBackupStore>
  );
