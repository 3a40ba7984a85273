export const FRENCH_CLUSTER: Readonly<Record<string, string>> = {};
