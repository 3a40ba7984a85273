import type { PageProps } from '../context.ts';

export const SearchPage = (_: PageProps) => null;
