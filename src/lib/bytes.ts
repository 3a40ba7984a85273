export const MEGABYTE = 1_000_000;
export const GIB = 1024 ** 3;

/** Formats a size as a number of GiB with one decimal and without the unit. */
export const formatGib = (bytes: number): string => (bytes / GIB).toFixed(1);
