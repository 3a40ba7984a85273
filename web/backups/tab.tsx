import type { AppTabProps } from '../app/tab-props.ts';

export const BackupsTab = (_: AppTabProps) => null;
