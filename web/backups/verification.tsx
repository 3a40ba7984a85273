import type { BackupProof__Output as BackupProof } from '../../src/generated/covey/v1/BackupProof.ts';
import type { StatusLabel } from '../facts.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { OperationDialog } from '../operations/operation-dialog.tsx';

/** Describes the last test restore of an app. `at` is its time, or 0 if there was none. */
export function describeVerification(proof: BackupProof | undefined): StatusLabel & { at: number } {
  if (proof?.error) return { word: t('Failed'), tone: 'bad', at: proof.failed };
  return proof?.when
    ? { word: t('Verified'), tone: 'ok', at: proof.when }
    : { word: t('Not verified'), tone: 'neutral', at: 0 };
}

export const VerifyDialog = ({ app, onClose }: { app: string; onClose: () => void }) => (
  <OperationDialog
    title={t('Verify the newest backup')}
    subject={appTitleOf({ name: app })}
    description={t(
      'Restores the backup into an isolated copy of the app, waits until the copy responds, and removes it. The app is not affected.',
    )}
    submitLabel={t('Verify')}
    call={{ method: 'ProveBackup', request: { app }, command: ['backup', 'verify', app] }}
    onClose={onClose}
  />
);
