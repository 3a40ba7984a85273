import { useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { Checkbox, TextField } from '../ui/fields.tsx';

/** A masked field. It can become a text area, because a password field drops line breaks. */
export function ValueField(props: {
  value: string;
  error: string | undefined;
  onChange: (value: string) => void;
}) {
  const [isMultiline, setIsMultiline] = useState(false);
  const keepLineBreaks = (event: ClipboardEvent) => {
    const text = event.clipboardData?.getData('text') ?? '';
    if (isMultiline || !text.trim().includes('\n')) return;
    event.preventDefault();
    setIsMultiline(true);
    props.onChange(text);
  };
  return (
    <div class="stack tight" onPaste={keepLineBreaks}>
      <TextField {...props} label={t('Value')} isSecret rows={isMultiline ? 6 : 0} />
      <Checkbox
        label={t('Several lines (visible while you type)')}
        value={isMultiline}
        onChange={setIsMultiline}
      />
    </div>
  );
}
