import { DOMAIN_VARIABLE } from '../../settings/domain.ts';
import { isPresetVariable } from '../expressions.ts';
import { assertProjectFiles, type TemplateProject } from '../template.ts';
import { hostAccessOf } from './host-access.ts';
import type { RequiredVariable } from './inputs.ts';
import { type FixedPassword, fixedPasswordsOf, type LoginPart, loginPartsOf } from './passwords.ts';
import { openProjectModel } from './project-model.ts';
import { type TenantNeeds, tenantNeedsOf } from './tenant-rules.ts';

/** What a user has to know or provide before a template's project is deployed. */
export interface TemplateReview {
  needsDomain: boolean;
  inputs: RequiredVariable[];
  hostAccess: string[];
  fixedPasswords: FixedPassword[];
  login: LoginPart[];
  /** Undefined if no tenant may deploy the project. */
  tenantNeeds: TenantNeeds | undefined;
}

/** Errors: `invalid` if the project exceeds a limit, or if a path leaves its directory. */
export function reviewProject(project: TemplateProject): TemplateReview {
  assertProjectFiles(project.files);
  const model = openProjectModel(project);
  const { required } = model;
  const hostAccess = hostAccessOf(model);
  return {
    needsDomain:
      required.some(({ name }) => name === DOMAIN_VARIABLE) || model.dotEnv.includes(DOMAIN_VARIABLE),
    inputs: required.filter(({ name }) => !isPresetVariable(name)),
    hostAccess,
    fixedPasswords: fixedPasswordsOf(model),
    login: loginPartsOf(model),
    tenantNeeds: hostAccess.length === 0 ? tenantNeedsOf(model.resolved) : undefined,
  };
}
