import type { PageProps } from '../context.ts';

export const BackupsPage = (_: PageProps) => null;
