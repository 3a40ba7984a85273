import { formatSize } from '../format.ts';
import { t } from '../i18n.ts';

/** The progress of an upload or a download. */
export interface Transfer {
  name: string;
  bytes: number;
  size: number;
}

export const TransferProgress = ({ name, bytes, size }: Transfer) => (
  <div class="stack tight" data-tone="busy">
    <div class="row spread">
      <span class="truncate">{name}</span>
      <small>{t('{} of {}', formatSize(bytes), formatSize(size))}</small>
    </div>
    <progress max={Math.max(1, size)} value={bytes} aria-label={name} />
  </div>
);
