/** Doctor check for known vulnerabilities in the installed External Secrets release. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { causedBy, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { isOlder } from '../../core/versions.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import { imageVersions, listOperatorImages } from '../clients/kubernetes/operator-images.ts';

const findings = findingsFor('External Secrets');

const labelSelector = 'app.kubernetes.io/name=external-secrets';

const question = 'whether External Secrets has known vulnerabilities';

const advice = 'Check your version: CVE-2026-22822 affects 0.20.2 and later, and is fixed in 1.2.0.';

export async function inspectOperatorVersion(api: KubernetesApi, call: Call): Promise<readonly Finding[]> {
  return attempt(call, async () =>
    checkOperatorImages(await listOperatorImages(api, 'External Secrets', labelSelector, call)),
  ).recover((error) => [causedBy([error], findings.notRun(question, error.problem, advice))]);
}

export function checkOperatorImages(images: readonly string[]): readonly Finding[] {
  const versions = imageVersions(images, 'external-secrets');
  if (versions.length === 0)
    return [findings.unknown(question, `no Deployment labelled ${labelSelector} has a version tag`, advice)];
  return versions.map((version) =>
    !isOlder(version, '0.20.2') && isOlder(version, '1.2.0')
      ? findings.warning(
          `External Secrets ${version} has a critical vulnerability`,
          'CVE-2026-22822, fixed in 1.2.0',
          'Upgrade to the latest release. Older minor releases get no security fixes.',
        )
      : findings.ok(`External Secrets ${version} isn’t affected by CVE-2026-22822`, 'its image tag'),
  );
}
