import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { LoginCommands, useTemplate } from './template-fields.tsx';

/** Shows where an app that was just deployed from a template runs, and how to log in to it. */
export function InstalledTemplate({ app }: { app: string }) {
  const urls = useUi().cluster.apps.find(({ name }) => name === app)?.urls ?? [];
  const fetched = useTemplate({ app });
  return (
    <Card title={t('Address and login')}>
      {urls.map((url) => (
        <a key={url} href={url} target="_blank" rel="noreferrer">
          {url}
        </a>
      ))}
      <Loaded fetched={fetched}>{(template) => <LoginCommands app={app} template={template} />}</Loaded>
    </Card>
  );
}
