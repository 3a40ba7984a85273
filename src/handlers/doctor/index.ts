export type { DoctorFeature } from './feature.ts';
export { listHostDisks } from './sources/disk.ts';
export { createPortSource, listHostListeners } from './sources/ports.ts';
