import { capitalize } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';

/** The roles of users, with their permissions. */
export const ROLE_DESCRIPTIONS: Readonly<Record<string, string>> = {
  viewer: t('Can view apps, logs and nodes, but change nothing.'),
  operator: t('Can deploy, move, restore and destroy all apps.'),
  admin: t('Can do everything, including managing users and cluster settings.'),
  tenant: t('Can see and manage only their own apps, within limits.'),
  monitor: t('Can read only the status and metrics, for monitoring tools.'),
  'site-user': t('Can only open the protected sites that you choose.'),
};

export const roleTitleOf = (role: string): string =>
  role === 'site-user' ? t('Site user') : capitalize(translateTerm(role));
