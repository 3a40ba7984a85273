import type { AppTabProps } from '../app/tab-props.ts';

export const DeploymentsTab = (_: AppTabProps) => null;
