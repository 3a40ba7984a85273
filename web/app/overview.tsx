import type { AppTabProps } from '../app/tab-props.ts';

export const AppOverviewTab = (_: AppTabProps) => null;
