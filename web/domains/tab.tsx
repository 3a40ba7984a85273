import type { AppTabProps } from '../app/tab-props.ts';

export const DomainsTab = (_: AppTabProps) => null;
