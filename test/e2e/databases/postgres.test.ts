import { testLeaderFaults, useDatabaseCluster } from './losses.ts';
import { postgres } from './postgres.ts';

testLeaderFaults(useDatabaseCluster(postgres));
