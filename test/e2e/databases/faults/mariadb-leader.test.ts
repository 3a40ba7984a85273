import { testLeaderFaults, testRollingDeploy, useDatabaseCluster } from '../database-cluster.ts';
import { mariadb } from '../mariadb.ts';

const cluster = useDatabaseCluster(mariadb);

testRollingDeploy(cluster);
testLeaderFaults(cluster);
