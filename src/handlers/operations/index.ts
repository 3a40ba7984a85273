export type { OperationsFeature } from './feature.ts';
export { toPastOperationMessage } from './history.ts';
