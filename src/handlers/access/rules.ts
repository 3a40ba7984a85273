import { type AccessRules, ADMINS_ONLY, ALL_STAFF, anyRequest, noApps } from '../../access/rules.ts';

export const USER_ACCESS_RULES: AccessRules = {
  WhoAmI: {
    does: 'view their own identity',
    staff: ALL_STAFF,
    tenant: noApps,
    siteUser: true,
    deployToken: {
      ...anyRequest,
      filterResponse: ({ name, role, token }, _view, { app }) => ({ name, role, token, deployApp: app.name }),
    },
  },
  Users: { does: 'list users', staff: ADMINS_ONLY },
  SetUser: { does: 'change users', staff: ADMINS_ONLY },
  RemoveUser: { does: 'remove users', staff: ADMINS_ONLY },
  BindUser: { does: 'bind users to accounts', staff: ADMINS_ONLY },
  Tokens: { does: 'list tokens', staff: ADMINS_ONLY },
  MakeToken: { does: 'create tokens', staff: ADMINS_ONLY },
  RemoveToken: { does: 'revoke tokens', staff: ADMINS_ONLY },
};
