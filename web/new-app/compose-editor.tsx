import { MAX_COMPOSE_BYTES } from '../../src/lib/input-rules.ts';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { TextField } from '../ui/fields.tsx';
import { decodeTextFile, FileChooser, fileSizeError } from './file-chooser.tsx';

const EXAMPLE = `services:
  web:
    image: example/photos:3
    ports: ["8080:8080"]
    volumes: ["./uploads:/srv/uploads"]`;

export const composeSizeError = (text: string): string | undefined =>
  fileSizeError(new Blob([text]), MAX_COMPOSE_BYTES);

/** A text area for a compose file, which can also be filled from a local file. */
export const ComposeEditor = ({ value, onChange }: { value: string; onChange: (text: string) => void }) => (
  <div class="compose-editor stack tight">
    <TextField
      label={t('Compose file')}
      rows={22}
      example={EXAMPLE}
      hint={t(
        'At most {}. A project that builds images or mounts its own files needs a git repository.',
        formatSize(MAX_COMPOSE_BYTES),
      )}
      error={composeSizeError(value)}
      value={value}
      onChange={onChange}
    />
    <FileChooser maxBytes={MAX_COMPOSE_BYTES} onChoose={(bytes) => onChange(decodeTextFile(bytes))} />
  </div>
);
