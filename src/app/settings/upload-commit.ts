/** A fixed author and time make the commit depend only on the files. */
const AFTER_TREE = [
  'author covey <upload@covey.invalid> 0 +0000',
  'committer covey <upload@covey.invalid> 0 +0000',
  '',
  'Upload',
].join('\n');

/** The limit for the total size of the files of one upload. */
export const MAX_UPLOAD_BYTES = 500_000_000;

/** Returns the content of the git commit object of an upload. */
export const formatUploadCommit = (tree: string): string => `tree ${tree}\n${AFTER_TREE}\n`;

/** Whether the content of a git commit object is that of an upload. */
export const isUploadCommit = (content: string): boolean =>
  content.slice(content.indexOf('\n') + 1).trimEnd() === AFTER_TREE;
