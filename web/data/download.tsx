import { useState } from 'preact/hooks';
import type { FilesRequest } from '../../src/generated/covey/v1/FilesRequest.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { fetchFile } from './files-api.ts';
import { saveFile } from './save-file.ts';
import { TransferProgress } from './transfer.tsx';

export interface FileDownload {
  id: string;
  request: FilesRequest;
  name: string;
  size: number;
}

/** Downloads a file while it is rendered, and shows the progress. */
export function RunningDownload({ request, name, size, onClose }: FileDownload & { onClose: () => void }) {
  const [bytes, setBytes] = useState(0);
  const { error } = useFetchedOnce(async (signal) => {
    saveFile(name, await fetchFile(request, size, setBytes, signal));
    onClose();
  });
  return (
    <Alert
      tone={error ? 'bad' : 'busy'}
      title={<span role="status">{error?.message ?? t('Downloading')}</span>}
      actions={
        <Button isSmall onClick={onClose}>
          {error ? t('Close') : t('Cancel')}
        </Button>
      }
    >
      {error ? (
        <p class="muted">
          <InlineCode text={error.hint} />
        </p>
      ) : (
        <TransferProgress name={name} bytes={bytes} size={size} />
      )}
    </Alert>
  );
}
