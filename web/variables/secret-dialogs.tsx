import { useState } from 'preact/hooks';
import type { Secret__Output as Secret } from '../../src/generated/covey/v1/Secret.ts';
import { MAX_SECRET_BYTES, SECRET_NAME } from '../../src/lib/input-rules.ts';
import { callApi } from '../api.ts';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { FileChooser } from '../new-app/file-chooser.tsx';
import { Alert } from '../ui/alert.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { TextField } from '../ui/fields.tsx';
import { Facts } from '../ui/layout.tsx';
import { showToast } from '../ui/toast.tsx';
import { valueSizeError } from './edits.ts';
import { ValueField } from './value-field.tsx';
import { encodeBytesField } from './values.ts';

/** @param props.name the secret to change, or an empty string for a new one */
export function SecretDialog(props: {
  app: string;
  name: string;
  secrets: readonly Secret[];
  onClose: () => void;
}) {
  const { app, secrets, onClose } = props;
  const [name, setName] = useState(props.name);
  const [text, setText] = useState('');
  const [file, setFile] = useState<{ name: string; bytes: Uint8Array }>();
  const nameError = SECRET_NAME.test(name)
    ? undefined
    : t('Use at most 64 letters, digits, ".", "_" and "-", and start with a letter or digit.');
  const valueError = valueSizeError(text, MAX_SECRET_BYTES);
  const save = async () => {
    await callApi('SetSecret', { app, name, value: encodeBytesField(file?.bytes ?? text) });
    showToast(t('The secret {} was saved.', name));
  };
  return (
    <FormDialog
      title={props.name ? t('Change the secret') : t('Add a secret')}
      subject={props.name}
      description={t('Services receive the new value at the next deploy.')}
      submitLabel={t('Save')}
      command={nameError ? undefined : ['secret', 'set', app, name]}
      isIncomplete={Boolean(nameError || (!file && (!text || valueError)))}
      onSubmit={save}
      onClose={onClose}
    >
      {!props.name && (
        <TextField
          label={t('Name')}
          example="db-password"
          error={name && nameError}
          value={name}
          onChange={(typed) => setName(typed.trim())}
          hint={
            secrets.some((each) => each.name === name && each.changed > 0) &&
            t('This name exists. Its value will be replaced.')
          }
        />
      )}
      {file ? (
        <Facts facts={[[t('Value'), `${file.name} (${formatSize(file.bytes.length)})`]]} />
      ) : (
        <ValueField value={text} error={valueError} onChange={setText} />
      )}
      <FileChooser
        maxBytes={MAX_SECRET_BYTES}
        onChoose={(bytes, fileName) => setFile({ name: fileName, bytes })}
      />
    </FormDialog>
  );
}

export function RemoveSecretDialog({
  app,
  secret: { name, services },
  onClose,
}: {
  app: string;
  secret: Secret;
  onClose: () => void;
}) {
  const force = services.length > 0;
  return (
    <FormDialog
      title={t('Remove the secret')}
      subject={name}
      description={t('The value cannot be recovered.')}
      isDanger
      confirmation={force ? name : undefined}
      command={['secret', 'remove', app, name, ...(force ? ['--force'] : [])]}
      onSubmit={() => callApi('RemoveSecret', { app, name, force })}
      onClose={onClose}
    >
      {force && (
        <Alert
          tone="warn"
          title={t('These services cannot start without the secret: {}.', services.join(', '))}
        />
      )}
    </FormDialog>
  );
}
