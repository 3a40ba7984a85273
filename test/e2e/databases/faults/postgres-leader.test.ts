import { testLeaderFaults, useDatabaseCluster } from '../database-cluster.ts';
import { postgres } from '../postgres.ts';

testLeaderFaults(useDatabaseCluster(postgres));
