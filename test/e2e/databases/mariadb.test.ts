import { clustered, losesNothing, outlastsDeploy } from './losses.ts';
import { mariadb } from './mariadb.ts';

const cluster = clustered(mariadb);

outlastsDeploy(cluster);
losesNothing(cluster);
