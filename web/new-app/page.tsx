import { FileCode, GitBranch, Import, LayoutGrid, Lock } from 'lucide';
import { linkTo } from '../../src/lib/ui-links.ts';
import { Gallery } from '../catalog/gallery.tsx';
import { InstallForm } from '../catalog/install-form.tsx';
import type { PageProps } from '../context.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { PageHeader } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { Tabs } from '../ui/tabs.tsx';
import { NewAppForm } from './form.tsx';
import { ImportForm } from './import-form.tsx';

const TABS = [
  { name: 'catalog', title: t('Catalog'), icon: LayoutGrid },
  { name: 'compose', title: t('Compose file'), icon: FileCode },
  { name: 'git', title: t('Git repository'), icon: GitBranch },
  { name: 'import', title: t('Import from a server'), icon: Import },
] as const;

/** The page `#/new/TAB`, or `#/new/catalog/CATALOG/NAME` for one template. */
export function NewAppPage({ path: [requested, ...rest] }: PageProps) {
  const { canAct } = useUi();
  const { name } = TABS.find((tab) => tab.name === requested) ?? TABS[0];
  const tabs = TABS.map((tab) => ({ ...tab, href: linkTo('new', tab.name), isCurrent: tab.name === name }));
  return (
    <>
      <PageHeader title={t('New app')} parent={{ title: t('Apps'), href: '#/apps' }} />
      {canAct ? (
        <>
          <Tabs label={t('Source')} tabs={tabs} />
          <SourceTab name={name} template={rest.join('/')} />
        </>
      ) : (
        <Empty icon={Lock} title={t('Your role cannot create apps.')} />
      )}
    </>
  );
}

function SourceTab({ name, template }: { name: (typeof TABS)[number]['name']; template: string }) {
  if (name === 'catalog') return template === '' ? <Gallery /> : <InstallForm key={template} id={template} />;
  return name === 'import' ? <ImportForm /> : <NewAppForm key={name} kind={name} />;
}
