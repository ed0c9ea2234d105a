/** Presents the certificates of several clusters through one port. */

import { errorBeforeChange } from '../../../core/errors.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import type { Certificate, Certificates } from '../../../core/ports/certificates.ts';
import { unqualify } from '../member.ts';
import { askReachable, type Members } from '../members.ts';

export function federateCertificates(members: Members): Certificates {
  return {
    async list(call) {
      const lists = await askReachable(members.all, async (member) => {
        const list = await member.request(({ certificates }) => certificates.list(call));
        return list.state === 'installed' ? [list.certificates.map(member.qualify)] : [];
      });
      const installed = lists.flat();
      return installed.length === 0
        ? { state: 'not-installed' }
        : { state: 'installed', certificates: installed.flat() };
    },
    async find(name, call) {
      const answers = await askReachable(members.candidates(name.namespace), async (member) => {
        const found = await member.request(({ certificates }) => certificates.find(unqualify(name), call));
        return found === undefined ? [] : [member.qualify(found)];
      });
      return onlyCertificate(answers.flat());
    },
    async issuers(call) {
      const clusters = members.focus === undefined ? members.all : [members.focus];
      const found = await askReachable(clusters, async (member) =>
        (await member.request(({ certificates }) => certificates.issuers(call))).map(member.qualify),
      );
      return found.flat();
    },
    lastRequest: async (name, call) =>
      members
        .of(name.namespace)
        .request(({ certificates }) => certificates.lastRequest(unqualify(name), call)),
    renew: async (ticket, call) =>
      members
        .of(ticket.name.namespace)
        .request(({ certificates }) => certificates.renew({ ...ticket, name: unqualify(ticket.name) }, call)),
    awaitRenewed: async (ticket, call) =>
      members
        .of(ticket.name.namespace)
        .request(({ certificates }) =>
          certificates.awaitRenewed({ ...ticket, name: unqualify(ticket.name) }, call),
        ),
  };
}

/**
 * Returns the one certificate that was found, if any. Throws ambiguous-secret if several clusters have one with that
 * name, because each cluster issues its own and the user has to choose.
 */
function onlyCertificate(found: readonly Certificate[]): Certificate | undefined {
  if (found.length < 2) return found[0];
  const candidates = found.map(formatObjectName);
  throw errorBeforeChange({
    code: 'ambiguous-secret',
    activity: 'looking for the certificate',
    problem: `${found.length} clusters have a certificate with that name: ${candidates.join(', ')}`,
    next: 'Choose one.',
    candidates,
    argument: 'target',
  });
}
