import { FileCode, GitBranch, Import, Lock } from 'lucide';
import type { PageProps } from '../context.ts';
import { useUi } from '../context.ts';
import { linkTo } from '../format.ts';
import { t } from '../i18n.ts';
import { PageHeader } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { NewAppForm } from './form.tsx';
import { ImportForm } from './import-form.tsx';

const TABS = [
  { name: 'compose', title: t('Compose file'), icon: FileCode },
  { name: 'git', title: t('Git repository'), icon: GitBranch },
  { name: 'import', title: t('Import from a server'), icon: Import },
] as const;

/** The page `#/new/TAB`. */
export function NewAppPage({ path: [requested] }: PageProps) {
  const { canAct } = useUi();
  const { name } = TABS.find((tab) => tab.name === requested) ?? TABS[0];
  const tabs = TABS.map((tab) => ({ ...tab, href: linkTo('new', tab.name), isCurrent: tab.name === name }));
  return (
    <>
      <PageHeader title={t('New app')} parent={{ title: t('Apps'), href: '#/apps' }} />
      {canAct ? (
        <>
          <Tabs label={t('Source')} tabs={tabs} />
          {name === 'import' ? <ImportForm /> : <NewAppForm key={name} kind={name} />}
        </>
      ) : (
        <Empty icon={Lock} title={t('Your role cannot create apps.')} />
      )}
    </>
  );
}
