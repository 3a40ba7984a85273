import type { AppTabProps } from '../app/tab-props.ts';

export const AppSettingsTab = (_: AppTabProps) => null;
