export type { ContainersFeature } from './feature.ts';
export {
  type CopyOptions,
  type CopyResult,
  type CopySource,
  type ReplicaComparison,
  type RunCopy,
  replicaComparisonSchema,
} from './isolated-copies/copy.ts';
export { readCopyEvents, streamCopyEvents, withCopyProgress } from './isolated-copies/copy-progress.ts';
export { createCopyScheduler } from './isolated-copies/copy-schedule.ts';
export {
  assertMemoryForCopy,
  copyReleaseDirectory,
} from './isolated-copies/local-source.ts';
export { siteHeadersOf } from './isolated-copies/observe-copy.ts';
export { countFiles, type FileTotals, formatProbedPage, probePage } from './isolated-copies/probes.ts';
export { cloneLocalApp, currentContentsOf, type LocalAppDeps } from './isolated-copies/replica-contents.ts';
export { parseCallRequest, readStartMessage } from './start-message.ts';
