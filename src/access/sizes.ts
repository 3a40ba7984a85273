import { CoveyError } from '../lib/errors.ts';

const UNITS = ['', 'K', 'M', 'G', 'T', 'P'];

/**
 * Converts a size such as `512M`, `4G` or `1.5T` to bytes, in powers of 1024.
 * @throws CoveyError `invalid`
 */
export function parseSize(text: string): number {
  const [, count = '', unit = ''] = /^(\d{1,9}(?:[.]\d{1,3})?)([KMGTP]?)(?:i?B)?$/i.exec(text.trim()) ?? [];
  const bytes = Math.round(Number(count) * 1024 ** UNITS.indexOf(unit.toUpperCase()));
  if (count !== '' && bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw new CoveyError('invalid', `"${text}" is not a valid size.`, {
    hint: 'Use a size such as 512M, 4G or 1.5T.',
  });
}

/** Returns a short, rounded size in the format that `parseSize` reads. */
export function formatSize(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.max(0, Math.floor(Math.log2(Math.max(1, bytes)) / 10)));
  const count = bytes / 1024 ** power;
  return `${Number.isInteger(count) ? count : count.toFixed(1)}${UNITS[power]}`;
}
