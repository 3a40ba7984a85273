import { FileUp } from 'lucide';
import { useRef, useState } from 'preact/hooks';
import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';

export const fileSizeError = ({ size }: Blob, maxBytes: number): string | undefined =>
  size > maxBytes ? t('The file is larger than {}.', formatSize(maxBytes)) : undefined;

/** Returns a text without its byte order mark and with Unix line endings. PowerShell writes UTF-16. */
export const decodeTextFile = (bytes: Uint8Array): string =>
  new TextDecoder(bytes[0] === 0xff ? 'utf-16le' : 'utf-8').decode(bytes).replaceAll('\r\n', '\n');

/** A button that reads a small local file. */
export function FileChooser({
  maxBytes,
  onChoose,
}: {
  maxBytes: number;
  onChoose: (bytes: Uint8Array, name: string) => void;
}) {
  const input = useRef<HTMLInputElement>(null);
  const [error, setError] = useState<string>();
  const read = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    const [file] = currentTarget.files ?? [];
    // Otherwise, choosing the same file again would cause no event.
    currentTarget.value = '';
    const sizeError = file && fileSizeError(file, maxBytes);
    setError(sizeError);
    if (!file || sizeError) return;
    file.arrayBuffer().then(
      (buffer) => onChoose(new Uint8Array(buffer), file.name),
      () => setError(t('Cannot read {}.', file.name)),
    );
  };
  return (
    <div class="row">
      <input ref={input} type="file" hidden onChange={read} />
      <Button isSmall icon={FileUp} onClick={() => input.current?.click()}>
        {t('Choose a file')}
      </Button>
      {error && (
        <small role="alert" class="toned" data-tone="bad">
          {error}
        </small>
      )}
    </div>
  );
}
