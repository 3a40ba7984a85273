import type { PageProps } from '../context.ts';

export const NodesPage = (_: PageProps) => null;
