import type { PageProps } from '../context.ts';

export const NewAppPage = (_: PageProps) => null;
