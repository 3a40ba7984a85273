import { asObject, objectsIn } from '../../../lib/json.ts';
import { DOMAIN_VARIABLE } from '../../settings/domain.ts';
import { type ComposeDocument, itemsOf } from '../compose-document.ts';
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
  unstoredFiles: string[];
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
    unstoredFiles: unstoredFilesOf(model.resolved),
    login: loginPartsOf(model),
    tenantNeeds: hostAccess.length === 0 ? tenantNeedsOf(model.resolved) : undefined,
  };
}

/** Returns `SERVICE:PATH` for each file that compose writes into a container, where no volume stores it. */
function unstoredFilesOf({ services, configs }: ComposeDocument): string[] {
  return Object.entries(services).flatMap(([name, service]) =>
    objectsIn(itemsOf(service.configs))
      .filter(({ source }) => 'content' in asObject(asObject(configs)[String(source)]))
      .map(({ source, target = `/${source}` }) => `${name}:${target}`),
  );
}
