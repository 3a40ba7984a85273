export const OverviewPage = () => null;
export const AppsPage = () => null;
