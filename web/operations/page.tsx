import type { PageProps } from '../context.ts';

export const OperationPage = (_: PageProps) => null;
