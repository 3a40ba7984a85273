import { testLeaderFaults, testRollingDeploy, useDatabaseCluster } from './losses.ts';
import { mariadb } from './mariadb.ts';

const cluster = useDatabaseCluster(mariadb);

testRollingDeploy(cluster);
testLeaderFaults(cluster);
