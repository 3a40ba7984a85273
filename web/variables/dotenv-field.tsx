import { MAX_ENV_FILE_BYTES } from '../../src/lib/input-rules.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { decodeTextFile, FileChooser } from '../new-app/file-chooser.tsx';
import { TextField } from '../ui/fields.tsx';
import { parseDotenv } from './dotenv.ts';

export function DotenvField({ value, onChange }: { value: string; onChange: (text: string) => void }) {
  const { edits, error } = parseDotenv(value);
  return (
    <div class="stack tight">
      <TextField
        label={t('Content of the .env file')}
        rows={7}
        example={'LOG_LEVEL=debug\nWORKERS=4'}
        hint={formatCount(edits.length, 'variable')}
        error={error}
        value={value}
        onChange={onChange}
      />
      <FileChooser maxBytes={MAX_ENV_FILE_BYTES} onChoose={(bytes) => onChange(decodeTextFile(bytes))} />
    </div>
  );
}
