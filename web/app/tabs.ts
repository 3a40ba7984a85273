import {
  Archive,
  ArrowLeftRight,
  Braces,
  Database,
  Gauge,
  Globe,
  type IconNode,
  Rocket,
  ScrollText,
  Settings,
  SquareTerminal,
} from 'lucide';
import type { ComponentType } from 'preact';
import { AppSettingsTab } from '../app-settings/tab.tsx';
import { BackupsTab } from '../backups/tab.tsx';
import { DataTab } from '../data/tab.tsx';
import { DeploymentsTab } from '../deployments/tab.tsx';
import { DomainsTab } from '../domains/tab.tsx';
import { t } from '../i18n.ts';
import { LogsTab } from '../logs/tab.tsx';
import { RequestsTab } from '../requests/tab.tsx';
import { TerminalTab } from '../terminal/tab.tsx';
import { VariablesTab } from '../variables/tab.tsx';
import { AppOverviewTab } from './overview.tsx';
import type { AppTabProps } from './tab-props.ts';

interface AppTab {
  /** The segment of the URL after the app's name. */
  name: string;
  title: string;
  icon: IconNode;
  Content: ComponentType<AppTabProps>;
}

export const APP_TABS: readonly [AppTab, ...AppTab[]] = [
  { name: '', title: t('Overview'), icon: Gauge, Content: AppOverviewTab },
  { name: 'deployments', title: t('Deployments'), icon: Rocket, Content: DeploymentsTab },
  { name: 'logs', title: t('Logs'), icon: ScrollText, Content: LogsTab },
  { name: 'requests', title: t('Requests'), icon: ArrowLeftRight, Content: RequestsTab },
  { name: 'data', title: t('Data'), icon: Database, Content: DataTab },
  { name: 'backups', title: t('Backups'), icon: Archive, Content: BackupsTab },
  { name: 'domains', title: t('Domains'), icon: Globe, Content: DomainsTab },
  { name: 'variables', title: t('Variables'), icon: Braces, Content: VariablesTab },
  { name: 'terminal', title: t('Terminal'), icon: SquareTerminal, Content: TerminalTab },
  { name: 'settings', title: t('Settings'), icon: Settings, Content: AppSettingsTab },
];
