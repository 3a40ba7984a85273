import { CoveyError } from '../errors.ts';
import {
  byteStringToBuffer,
  type TreeEntry,
  type TreeEntryKind,
  type TreeItem,
  toByteString,
} from './entries.ts';

type EntryMessage<Kind> = Omit<TreeEntry, 'path' | 'linkTarget' | 'kind'> & {
  path: Buffer;
  linkTarget: Buffer;
  kind: Kind;
};

/** The fields that `CopyInInput` and `CopyOutOutput` have in common. */
interface TreeMessage<Kind> {
  entry?: EntryMessage<Kind> | null;
  data?: Buffer;
  end?: boolean;
}

/** Converts a tree to gRPC messages, and confirms with the last one that the tree is complete. */
export async function* treeToMessages(
  items: AsyncIterable<TreeItem>,
): AsyncGenerator<TreeMessage<TreeEntryKind>, void> {
  for await (const item of items) {
    if (Buffer.isBuffer(item)) {
      yield { data: item };
    } else {
      const path = byteStringToBuffer(item.path);
      yield { entry: { ...item, path, linkTarget: byteStringToBuffer(item.linkTarget) } };
    }
  }
  yield { end: true };
}

const KINDS: readonly TreeEntryKind[] = ['FILE', 'DIRECTORY', 'SYMLINK', 'HARD_LINK', 'SPECIAL'];

/**
 * Converts gRPC messages to a tree, whose entries are not validated yet.
 * @throws CoveyError `unavailable` if the stream stops early, `invalid` for an unexpected message
 */
export async function* messagesToTree(
  messages: AsyncIterable<TreeMessage<string | number>>,
): AsyncGenerator<TreeItem, void> {
  for await (const { entry, data, end } of messages) {
    if (end) return;
    const kind = KINDS.find((each) => each === entry?.kind);
    if (data) yield data;
    else if (entry && kind)
      yield { ...entry, kind, path: toByteString(entry.path), linkTarget: toByteString(entry.linkTarget) };
    else throw new CoveyError('invalid', 'The copy contains a message that is neither an entry nor data.');
  }
  throw new CoveyError('unavailable', 'The copy stopped before all files arrived. No file was changed.', {
    hint: 'Check the connection, and run the command again.',
    reason: 'copy-incomplete',
  });
}
