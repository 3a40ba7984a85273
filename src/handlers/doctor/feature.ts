import type { Check } from '../../lib/check.ts';
import type { CertificatesFeature } from '../certificates/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import { doctorHandler, nodeDoctorHandler } from './handlers.ts';
import { createNodeCheckRunner, periodicNodeChecks } from './node-checks.ts';
import { nodePeerLogHandler, peerLogHandler } from './peer-log.ts';
import { DOCTOR_ACCESS_RULES } from './rules.ts';

export interface DoctorFeature extends Feature {
  /** Returns the checks that run once a minute: the doctor's own, and those of all features. */
  allPeriodicChecks: () => Check[];
}

/** `covey node doctor`: checks the machine and its programs, and runs the checks of all features. */
export function doctorFeature(
  { config, consul, docker, store, peers: { tls }, watched, cluster, assembled }: Core,
  { compose }: ReleasesFeature,
  certificates: CertificatesFeature,
): DoctorFeature {
  const examine = createNodeCheckRunner(
    {
      config,
      tls,
      engine: docker,
      compose,
      store,
      consul: consul.client,
      members: consul.members,
      peer: cluster.peer,
      certificates,
    },
    () =>
      assembled().features.flatMap(({ periodicChecks = [], checks = [] }) => [...periodicChecks, ...checks]),
  );
  const ownPeriodicChecks = periodicNodeChecks({
    config,
    tls,
    store,
    engine: { containers: async () => watched.containers.get() },
  });
  return {
    allPeriodicChecks: () => [
      ...ownPeriodicChecks,
      ...assembled().features.flatMap(({ periodicChecks = [] }) => periodicChecks),
    ],
    rules: DOCTOR_ACCESS_RULES,
    handlers: {
      Cluster: {
        Doctor: doctorHandler({ ...cluster, examine }),
        PeerLog: peerLogHandler({ ...cluster, docker }),
      },
      Peer: {
        Doctor: nodeDoctorHandler({ node: cluster.node, examine }),
        PeerLog: nodePeerLogHandler({ ...cluster, docker }),
      },
    },
  };
}
