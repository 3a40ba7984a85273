import { getSystemErrorMap } from 'node:util';
import { CoveyError, type ErrorCode } from '../errors.ts';
import { type ByteString, quotePath } from './entries.ts';

const FULL_DISK = { code: 'refused', hint: 'Free up disk space, and run the command again.' } as const;
const NO_PERMISSION = { code: 'failed', hint: 'Check the permissions of the path.' } as const;

const KNOWN_ERRORS: Readonly<Record<string, { code: ErrorCode; hint: string }>> = {
  ENOSPC: FULL_DISK,
  EDQUOT: FULL_DISK,
  EACCES: NO_PERMISSION,
  EPERM: NO_PERMISSION,
  EROFS: { code: 'refused', hint: 'Choose a destination on a writable file system.' },
  ENOENT: { code: 'not-found', hint: 'Check the path.' },
  ENOTDIR: { code: 'not-found', hint: 'Check the path.' },
};

/**
 * Converts a system error to an error that names `path`. The original message would name a
 * temporary file or a file descriptor. Returns any other thrown value unchanged.
 */
export function describeFileError(thrown: unknown, action: 'read' | 'write', path: ByteString): unknown {
  const { errno, code = '' } = (thrown ?? {}) as NodeJS.ErrnoException;
  if (errno === undefined) return thrown;
  const reason = getSystemErrorMap().get(errno)?.[1] ?? code;
  const known = KNOWN_ERRORS[code];
  return new CoveyError(known?.code ?? 'failed', `Cannot ${action} ${quotePath(path)}: ${reason}.`, {
    cause: thrown,
    hint: known?.hint ?? 'Check the path and its disk, and run the command again.',
  });
}
