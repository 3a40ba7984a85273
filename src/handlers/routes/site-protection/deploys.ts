import { userSettingsOf } from '../../../app/model.ts';
import type { ProtectionRule } from '../../../app/protection.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { Trial__Output as PreviewRequest } from '../../../generated/covey/v1/Trial.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { EVERY_SITE } from '../../../render/protection.ts';
import { assertPortsStayProtected } from './port-rules.ts';
import { requestedProtectionRule, signInRule } from './protection-rules.ts';
import { protectionWarnings } from './warnings.ts';

/**
 * Returns the rules that a deploy gives a preview, or undefined if the preview keeps its rules. They
 * are part of its first record, so a private preview never serves a request openly.
 * @throws CoveyError the errors of `requestedProtectionRule`
 */
export async function previewProtection(
  { app, emit }: Pick<AppOperation, 'app' | 'emit'>,
  requested: Pick<PreviewRequest, 'access' | 'password'>,
  { original, existing }: { original: NamedRecord; existing: NamedRecord | undefined },
): Promise<ProtectionRule[] | undefined> {
  const isPrivateByDefault = userSettingsOf(original.record) || original.record.protection?.length;
  const access = requested.access || (isPrivateByDefault ? 'sign-in' : 'public');
  const rule = await requestedProtectionRule(EVERY_SITE, { ...requested, access });
  const rules = existing && !requested.access ? undefined : rule ? [rule] : [];
  if (!(rules ?? existing?.record.protection)?.length) {
    const warning = createWarning('preview-public', {
      message: `The preview is public: anyone who finds its address can read its copy of the data of ${original.name}.`,
      fix: `Run \`covey domain protect ${app}\`, or create previews with \`--sign-in\` or \`--password\`.`,
    });
    emit(warningProgress(app, warning));
  }
  return rules;
}

/**
 * Returns the rules of an app that is created from a backup of `record`. Under another name the app
 * may have other hosts, so all of its sites are private if one of the original's was.
 */
export function restoredProtection({ protection }: AppRecord, hasOtherName: boolean): ProtectionRule[] {
  const rules = protection ?? [];
  const needsWiderRule = hasOtherName && rules.length > 0 && !rules.some(({ site }) => site === EVERY_SITE);
  return needsWiderRule ? [...rules, signInRule(EVERY_SITE)] : rules;
}

/** The parts of a deploy that concern the protection of its sites and ports. */
interface ProtectedDeploy {
  operation: Pick<AppOperation, 'app' | 'emit'>;
  spec: {
    protection?: AppRecord['protection'];
    portProtection?: AppRecord['port_protection'];
    data?: { from: string };
  };
  old?: AppRecord | undefined;
  release: Pick<Release, 'host' | 'summary'>;
}

/**
 * Returns the deploy's record with the requested rules, and reports what they do not protect.
 * Without requested rules, the record retains those that it has carried over.
 * @throws CoveyError `refused` if the release would evade a rule
 */
export function withRequestedProtection(deploy: ProtectedDeploy, record: AppRecord): AppRecord {
  const { operation, spec, old, release } = deploy;
  const { protection: _, port_protection: __, ...unprotected } = record;
  const rules = spec.protection ?? record.protection ?? [];
  const portRules = spec.portProtection ?? record.port_protection ?? [];
  const next = {
    ...unprotected,
    ...(rules.length > 0 && { protection: rules }),
    ...(portRules.length > 0 && { port_protection: portRules }),
  };
  const published = release.host?.ports ?? [];
  // Only the summary has the ports of a service on the host network.
  const onMaster = (release.summary?.ports ?? []).flatMap(({ service, published: text, protocol, reach }) => {
    const [from = 0, to = from] = text.split('-').map(Number);
    return reach === 'master' ? [{ service, from, to, protocol, address: '' }] : [];
  });
  // A failover has no other release to choose.
  if (old && spec.data?.from !== 'replicas')
    assertPortsStayProtected(operation.app, { old, next, published: [...published, ...onMaster] });
  for (const warning of protectionWarnings(next, published))
    operation.emit(warningProgress(operation.app, warning));
  return next;
}
