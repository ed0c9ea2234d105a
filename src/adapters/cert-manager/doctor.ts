/** Doctor checks for cert-manager. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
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
      try {
        const list = await certificates.list(call);
        if (list.state === 'not-installed') {
          return [
            findings.ok('cert-manager is not installed', 'the API server has no Certificate resource type'),
          ];
        }
        const found = [
          ...(await checkIssuers(certificates, call)),
          ...checkCertificates(list.certificates, clock.now()),
        ];
        const evidence = count(list.certificates.length, 'Certificate');
        return found.length > 0
          ? found
          : [findings.ok('all certificates and their cert-manager Issuers are Ready', evidence)];
      } catch (error) {
        if (!isRecoverable(error, call)) throw error;
        return [findings.fromError('unknown', error)];
      }
    },
  };
}

async function checkIssuers(certificates: Certificates, call: Call): Promise<readonly Finding[]> {
  const failing = (await certificates.issuers(call)).filter(({ ready }) => ready.status === 'False');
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
