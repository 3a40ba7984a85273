import { useState } from 'preact/hooks';
import { isFullVariableName, joinVariableName } from '../../src/app/settings/service-variables.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { Segmented, SelectField, TextField } from '../ui/fields.tsx';
import { parseDotenv } from './dotenv.ts';
import { DotenvField } from './dotenv-field.tsx';
import type { VariableEdit } from './edits.ts';
import { VALUE_SOURCES, valueSizeError, variableNameError, variablesCall } from './edits.ts';
import { ValueField } from './value-field.tsx';
import { randomSecret } from './values.ts';

interface StagingProps {
  app: string;
  onStage: (edits: VariableEdit[]) => void;
  onClose: () => void;
}

const STAGING_NOTE = t('The app does not change until you apply the changes.');

/** @param props.name the variable to change, or an empty string for a new one */
export function VariableDialog({
  app,
  name,
  stored,
  services,
  onStage,
  onClose,
}: StagingProps & { name: string; stored: readonly string[]; services: readonly string[] }) {
  const [typed, setTyped] = useState<VariableEdit>({ name, action: 'set', value: '' });
  const [service, setService] = useState('');
  const named = { ...typed, name: joinVariableName({ service, name: typed.name }) };
  const exists = stored.includes(named.name);
  const nameError = exists || isFullVariableName(named.name) ? undefined : variableNameError(typed.name);
  const valueError = typed.action === 'set' ? valueSizeError(typed.value) : undefined;
  // The peer generates a value only for a variable that has none.
  const edit: VariableEdit =
    exists && typed.action === 'generate' ? { ...named, action: 'set', value: randomSecret() } : named;
  return (
    <FormDialog
      title={name ? t('Change the variable') : t('Add a variable')}
      subject={name}
      description={STAGING_NOTE}
      submitLabel={t('Add to the changes')}
      command={nameError ? undefined : variablesCall(app, [edit]).command}
      isIncomplete={Boolean(nameError ?? valueError)}
      onSubmit={async () => onStage([edit])}
      onClose={onClose}
    >
      {!name && (
        <>
          <TextField
            label={t('Name')}
            example="LOG_LEVEL"
            hint={exists && t('This name exists. Its value will be replaced.')}
            error={typed.name && nameError}
            value={typed.name}
            onChange={(text) => setTyped({ ...typed, name: text.trim() })}
          />
          <SelectField
            label={t('Service')}
            options={[
              ['', t('All that refer to the variable')],
              ...services.map((each) => [each, each] as const),
            ]}
            hint={t('A selected service gets the variable even if the compose file does not mention it.')}
            value={service}
            onChange={setService}
          />
        </>
      )}
      <div>
        <Segmented
          label={t('Source of the value')}
          options={VALUE_SOURCES}
          value={typed.action}
          onChange={(action) => setTyped({ ...typed, action })}
        />
      </div>
      {typed.action === 'set' ? (
        <ValueField
          value={typed.value}
          error={valueError}
          onChange={(value) => setTyped({ ...typed, value })}
        />
      ) : (
        <p class="muted">{t('The variable gets a random value, which is never shown.')}</p>
      )}
    </FormDialog>
  );
}

export function DotenvDialog({ app, onStage, onClose }: StagingProps) {
  const [text, setText] = useState('');
  const { edits } = parseDotenv(text);
  return (
    <FormDialog
      title={t('Paste a .env file')}
      description={STAGING_NOTE}
      submitLabel={t('Add to the changes')}
      command={['env', 'import', app, '.env']}
      isIncomplete={edits.length === 0}
      onSubmit={async () => onStage(edits)}
      onClose={onClose}
    >
      <DotenvField value={text} onChange={setText} />
    </FormDialog>
  );
}
