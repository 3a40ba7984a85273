import { useState } from 'preact/hooks';
import type { DeleteSnapshotsReply__Output as DeleteSnapshotsReply } from '../../src/generated/covey/v1/DeleteSnapshotsReply.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { Loaded } from '../ui/states.tsx';
import { showToast } from '../ui/toast.tsx';

/** Named snapshots, or all that never expire of an app or of a volume. */
export type SnapshotSelection = { snapshots: readonly string[] } | { app: string } | { volume: string };

/** A destroyed app may have left hundreds of snapshots. */
const MAX_LISTED_SNAPSHOTS = 8;

function callOf(selection: SnapshotSelection): { request: object; words: readonly string[] } {
  if ('snapshots' in selection) return { request: selection, words: selection.snapshots };
  if ('app' in selection) return { request: { ...selection, all: true }, words: [selection.app, '--all'] };
  return {
    request: { volumes: [selection.volume], all: true },
    words: ['--all', '--volume', selection.volume],
  };
}

/** Lists the selected snapshots with the nodes that have them, and deletes exactly those. */
export function DeleteSnapshotsDialog({
  selection,
  onClose,
}: {
  selection: SnapshotSelection;
  onClose: () => void;
}) {
  const { request, words } = callOf(selection);
  const plan = useFetchedOnce((signal) =>
    callApi<DeleteSnapshotsReply>('DeleteSnapshots', { ...request, planOnly: true }, signal),
  );
  const snapshots = [...new Set(plan.data?.snapshots.map(({ name }) => name))];
  const submit = async () => {
    const { warnings, problems } = await callApi<DeleteSnapshotsReply>('DeleteSnapshots', { snapshots });
    const notes = [...warnings, ...problems];
    if (notes.length === 0) showToast(t('The snapshots were deleted.'));
    for (const note of notes) showToast(note, 'bad');
  };
  return (
    <FormDialog
      isDanger
      isWide
      title={t('Delete snapshots')}
      description={t(
        'Deletes these snapshots on every node. They may be the only copy of their data. You cannot undo this.',
      )}
      command={['snapshot', 'remove', ...words]}
      submitLabel={t('Delete')}
      isLoading={plan.isLoading}
      isIncomplete={snapshots.length === 0}
      onSubmit={submit}
      onClose={onClose}
    >
      <Loaded fetched={plan}>{(reply) => <DeletionPlan reply={reply} />}</Loaded>
    </FormDialog>
  );
}

function DeletionPlan({ reply: { snapshots, warnings, problems } }: { reply: DeleteSnapshotsReply }) {
  const newestFirst = [...Map.groupBy(snapshots, ({ name }) => name)].reverse();
  const unlisted = newestFirst.length - MAX_LISTED_SNAPSHOTS;
  return (
    <>
      {snapshots.length === 0 && <p>{t('There are no snapshots to delete.')}</p>}
      <ul class="stack tight">
        {newestFirst.slice(0, MAX_LISTED_SNAPSHOTS).map(([name, copies]) => (
          <li key={name}>
            <code class="multiline">{name}</code> <small>{copies.map(({ node }) => node).join(', ')}</small>
          </li>
        ))}
        {unlisted > 0 && <li>{t('{} more', unlisted)}</li>}
      </ul>
      {[...warnings, ...problems].map((note) => (
        <Alert key={note} tone="warn" title={note} />
      ))}
    </>
  );
}

interface ButtonProps {
  selection: SnapshotSelection;
  title: string;
  label?: string;
  isSmall?: boolean;
}

export function DeleteSnapshotsButton({ selection, title, ...button }: ButtonProps) {
  const [isOpen, setIsOpen] = useState(false);
  return (
    <>
      <Button {...button} onClick={() => setIsOpen(true)}>
        {title}
      </Button>
      {isOpen && <DeleteSnapshotsDialog selection={selection} onClose={() => setIsOpen(false)} />}
    </>
  );
}
