/** Doctor checks for cert-manager. */

import { attempt } from '../../core/async/interruption.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import { shell } from '../../core/cards/shell-command.ts';
import type { Clock } from '../../core/clock.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Certificate, Certificates } from '../../core/ports/certificates.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../../core/ports/doctor.ts';
import { count } from '../../core/text.ts';

const findings = findingsFor('Certificates');

/** Inspects cert-manager: whether it is installed, its issuers, and certificates that could not be issued. */
export function createCertificatesCheck(certificates: Certificates, clock: Clock): DoctorCheck {
  return {
    area: 'Certificates',
    async inspect(call) {
      return attempt(call, async () => {
        const list = await certificates.list(call);
        if (list.state === 'not-installed') {
          return [
            findings.ok('cert-manager is not installed', 'the API server has no Certificate resource type'),
          ];
        }
        const issuers = await certificates.issuers(call);
        const pending = [...issuers, ...list.certificates].filter(({ ready }) => ready.status === 'Unknown');
        const found = [
          ...(pending.length === 0
            ? []
            : [
                findings.notRun(
                  'whether all certificates and their Issuers are Ready',
                  `cert-manager has reported no status for ${listSome(pending.map(({ name }) => name))}`,
                ),
              ]),
          ...checkIssuers(issuers),
          ...checkCertificates(list.certificates, clock.now()),
        ];
        const evidence = count(list.certificates.length, 'Certificate');
        return found.length > 0
          ? found
          : [findings.ok('all certificates and their cert-manager Issuers are Ready', evidence)];
      }).recover((error) => [findings.fromError('unknown', error)]);
    },
  };
}

function checkIssuers(issuers: Awaited<ReturnType<Certificates['issuers']>>): readonly Finding[] {
  const failing = issuers.filter(({ ready }) => ready.status === 'False');
  if (failing.length === 0) return [];
  return [
    findings.warning(
      'some cert-manager Issuers are not Ready, so they can’t renew certificates',
      listSome(failing.map(({ kind, name, ready }) => `${kind} ${name} (${ready.reason})`)),
      [shell`kubectl describe clusterissuers,issuers -A`],
    ),
  ];
}

function checkCertificates(certificates: readonly Certificate[], now: number): readonly Finding[] {
  const failing = certificates.filter(
    ({ ready, notAfter }) => ready.status === 'False' || Date.parse(notAfter ?? '') <= now,
  );
  if (failing.length === 0) return [];
  return [
    findings.warning(
      'some certificates are not Ready or have expired',
      listSome(failing.map(formatObjectName)),
      ['For details, run ', botCommand('secret status', { target: failing.map(formatObjectName)[0] ?? '' })],
    ),
  ];
}
