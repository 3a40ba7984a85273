import { InvalidArgumentError } from 'commander';
import { parseSize } from '../../lib/bytes.ts';

/** Parses a size such as `4G` into bytes. */
export function parseSizeOption(text: string): number {
  try {
    return parseSize(text);
  } catch {
    throw new InvalidArgumentError('Expected a size, such as 512M, 4G or 1.5T.');
  }
}

export function parseCpusOption(text: string): number {
  if (/^\d{1,4}([.]\d{1,3})?$/.test(text) && Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('Expected a positive number, such as 2 or 0.5.');
}

/** Parses a range such as `20000-20099`, or a single port, into the first and the last port. */
export function parsePortRangeOption(text: string): [number, number] {
  const [, from, to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (first >= 1 && first <= last && last <= 65_535) return [first, last];
  throw new InvalidArgumentError('Expected a port or a port range, such as 20000-20099.');
}
