import type { PageProps } from '../context.ts';

export const SettingsPage = (_: PageProps) => null;
