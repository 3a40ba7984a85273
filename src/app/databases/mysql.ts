import { compareVersions, type Database } from './description.ts';

/** The MySQL series that an upgrade must pass through. Each opens only the data of its predecessor. */
const MYSQL_STAGES = ['5.6', '5.7', '8.0', '8.4', '9.7'];

/** From this version on, MySQL has its own data dictionary, which it upgrades when it starts. */
const MYSQL_DICTIONARY = '8.0';

/** Within 8.0, MySQL can be downgraded as far as this version. */
const OLDEST_MYSQL_8_DOWNGRADE = '8.0.35';

const seriesOf = (version: string): string => version.split('.').slice(0, 2).join('.');
const isOlder = (one: string, other: string): boolean => compareVersions(one, other) < 0;

/** Returns why the next image of MariaDB or MySQL cannot simply start on the data, or undefined. */
export function findMysqlProblem(
  before: Database & { data: { version: string } },
  after: Database,
): { message: string; fix: string; isWarning?: boolean } | undefined {
  const { service, product, version } = after;
  const written = before.data.version;
  const [from, to] = [seriesOf(written), seriesOf(version)];
  const named = after.isEstimate ? `${after.image}, which is not pulled yet,` : after.image;
  const mismatch = `Service ${service} has data of ${before.product} ${written}, but ${named} has ${product} ${version}.`;
  const manually = `dump the data, give ${service} a new volume, and restore the dump into it`;
  const isSameProduct = before.product === product;

  if (!isSameProduct && !(product === 'MariaDB' && isOlder(from, MYSQL_DICTIONARY)))
    return { message: `${mismatch} Their files are not compatible.`, fix: `To switch, ${manually}.` };
  if (isSameProduct && isDowngrade(product, written, version))
    return {
      message: `${mismatch} ${product} does not support this downgrade.`,
      fix: `Use an image of version ${written} or later, or ${manually}.`,
    };
  if (isSameProduct && from === to) return undefined;
  if (product === 'MariaDB') {
    if (after.upgradesItself) return undefined;
    return {
      message: `${mismatch} Its system tables need \`mariadb-upgrade\`, which the image does not run by default.`,
      fix: `Add \`MARIADB_AUTO_UPGRADE: "1"\` to the \`environment\` of ${service}.`,
    };
  }
  const skipped = MYSQL_STAGES.find((stage) => isOlder(from, stage) && isOlder(stage, to));
  if (skipped !== undefined)
    return {
      message: `${mismatch} An upgrade cannot skip ${skipped}.`,
      fix: `Deploy MySQL ${skipped} first.`,
    };
  if (!isOlder(to, MYSQL_DICTIONARY)) return undefined;
  return {
    isWarning: true,
    message: `${mismatch} This version does not upgrade its system tables.`,
    fix: `Run \`mysql_upgrade\` in ${service} after the deploy.`,
  };
}

function isDowngrade(product: Database['product'], written: string, version: string): boolean {
  const [from, to] = [seriesOf(written), seriesOf(version)];
  if (from !== to) return isOlder(to, from);
  // An estimate from a tag such as `8.0` has no patch version.
  const isOlderPatch = version !== to && isOlder(version, written);
  return (
    product === 'MySQL' &&
    to === MYSQL_DICTIONARY &&
    isOlderPatch &&
    isOlder(version, OLDEST_MYSQL_8_DOWNGRADE)
  );
}
