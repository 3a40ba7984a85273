import { Upload } from 'lucide';
import { useRef, useState } from 'preact/hooks';
import { t } from '../i18n.ts';
import { Button } from '../ui/button.tsx';
import { showToast } from '../ui/toast.tsx';

type OnFiles = (files: readonly File[]) => void;

export function UploadButton({ onFiles }: { onFiles: OnFiles }) {
  const input = useRef<HTMLInputElement>(null);
  const onChange = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    onFiles([...(currentTarget.files ?? [])]);
    // Otherwise, choosing the same file again would not be a change.
    currentTarget.value = '';
  };
  return (
    <>
      <input ref={input} type="file" multiple hidden onChange={onChange} />
      <Button variant="primary" icon={Upload} onClick={() => input.current?.click()}>
        {t('Upload files')}
      </Button>
    </>
  );
}

/** Returns the attributes of an element that accepts dropped files, or rejects them without `onFiles`. */
export function useFileDrop(onFiles: OnFiles | undefined) {
  const [isOver, setIsOver] = useState(false);
  return {
    'data-dropping': isOver || undefined,
    onDragOver: (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      event.preventDefault();
      event.dataTransfer.dropEffect = onFiles ? 'copy' : 'none';
      setIsOver(onFiles !== undefined);
    },
    onDragLeave: () => setIsOver(false),
    onDrop: (event: DragEvent) => {
      event.preventDefault();
      setIsOver(false);
      const { items = [], files = [] } = event.dataTransfer ?? {};
      if ([...items].some((item) => item.webkitGetAsEntry()?.isDirectory))
        showToast(t('To upload a directory, use covey cp.'), 'bad');
      else onFiles?.([...files]);
    },
  };
}
