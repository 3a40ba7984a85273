import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { decodeTextFile, FileChooser } from '../new-app/file-chooser.tsx';
import { TextField } from '../ui/fields.tsx';
import { MAX_DOTENV_BYTES, parseDotenv } from './dotenv.ts';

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
      <FileChooser maxBytes={MAX_DOTENV_BYTES} onChoose={(bytes) => onChange(decodeTextFile(bytes))} />
    </div>
  );
}
