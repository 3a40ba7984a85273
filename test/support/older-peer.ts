import type { ReportedPeer } from '../../src/cluster/node-support.ts';

/** The report of the node n2, which runs the previous release. */
export const OLDER_PEER: ReportedPeer = {
  member: { name: 'n2', address: '127.0.0.2', state: 'alive', server: true },
  peer: { version: '0.4.0', address: '' },
  isDown: false,
};
