import { useUi } from '../context.ts';
import { DomainFields } from '../domains/domain-fields.tsx';
import { t } from '../i18n.ts';
import { Command } from '../ui/code.tsx';
import { Checkbox, TextField } from '../ui/fields.tsx';
import { Card } from '../ui/layout.tsx';
import { appNameError } from './app-name.ts';
import { EMPTY_IMPORT, importCommandOf, SSH_SERVER } from './import-command.ts';
import { useDraft } from './use-draft.ts';

/** Builds the `covey app import` command. A browser cannot run it, because it needs the user's SSH keys. */
export function ImportForm() {
  const { cluster } = useUi();
  const [fields, set] = useDraft('import', EMPTY_IMPORT);
  const { server, directory, name, rehearse } = fields;
  return (
    <div class="grid two">
      <Card
        title={t('Running project')}
        description={t('Import a compose project from another Docker host, with its data.')}
      >
        <TextField
          label={t('Server')}
          example="deploy@old.example.com"
          hint={t('The SSH user needs access to Docker.')}
          error={
            server && !SSH_SERVER.test(server) ? t('Use the form USER@HOST or USER@HOST:PORT.') : undefined
          }
          value={server}
          onChange={(text) => set({ server: text.trim() })}
        />
        <TextField
          label={t('Directory of the compose file')}
          example="/srv/shop"
          error={/^[^/]/.test(directory) ? t('Use an absolute path.') : undefined}
          value={directory}
          onChange={(text) => set({ directory: text })}
        />
        <TextField
          label={t('Name')}
          example={t('The name of the directory')}
          error={appNameError(name, cluster.apps)}
          value={name}
          onChange={(text) => set({ name: text.trim() })}
        />
        <DomainFields value={fields} onChange={set} />
        <Checkbox
          label={t('Rehearse: import a copy and leave the original running')}
          value={rehearse}
          onChange={(isOn) => set({ rehearse: isOn })}
        />
      </Card>
      <Card
        title={t('Run this command on your machine')}
        description={t('The import uses your SSH keys, so it cannot run in the browser.')}
      >
        <Command command={importCommandOf(fields)} />
        <ol class="import-steps stack tight">
          <li>{t('covey shows what it has found, and asks for confirmation.')}</li>
          <li>{t('It copies the source, variables, images and data while the original keeps running.')}</li>
          <li>
            {rehearse
              ? t('It starts the copy as a separate app.')
              : t('It stops the original, copies the rest, and starts the app in the cluster.')}
          </li>
        </ol>
        <p class="muted">
          {t('Nothing is deleted on the old server. To resume an interrupted import, run the command again.')}
        </p>
      </Card>
    </div>
  );
}
