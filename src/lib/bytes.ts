import { CoveyError } from './errors.ts';

export const GIB = 1024 ** 3;

/** The units of sizes for people, by their power of 1024. */
export const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** The same units in flags and settings. */
export const SIZE_SUFFIXES = ['', 'K', 'M', 'G', 'T', 'P'];

/**
 * Converts a size such as `512M`, `4G` or `1.5T` to bytes, in powers of 1024.
 * @throws CoveyError `invalid`
 */
export function parseSize(text: string): number {
  const [, count = '', unit = ''] = /^(\d{1,9}(?:[.]\d{1,3})?)([KMGTP]?)(?:i?B)?$/i.exec(text.trim()) ?? [];
  const bytes = Math.round(Number(count) * 1024 ** SIZE_SUFFIXES.indexOf(unit.toUpperCase()));
  if (count !== '' && bytes > 0 && Number.isSafeInteger(bytes)) return bytes;
  throw new CoveyError('invalid', `"${text}" is not a valid size.`, {
    hint: 'Use a size such as 512M, 4G or 1.5T.',
  });
}

/** Returns a size in the largest unit that fits, rounded to whole bytes or to one decimal. */
export function scaleSize(bytes: number): { count: number; power: number } {
  let count = Math.max(0, Math.round(bytes));
  let power = 0;
  while (count >= 1024 && power < SIZE_UNITS.length - 1) {
    power += 1;
    count = Number((bytes / 1024 ** power).toFixed(1));
  }
  return { count, power };
}

/** Formats a size for people: `525 B`, `1.5 MiB`, `4 GiB`. A negative size is `0 B`. */
export function formatSize(bytes: number): string {
  const { count, power } = scaleSize(bytes);
  return `${count} ${SIZE_UNITS[power]}`;
}
