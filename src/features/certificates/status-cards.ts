/** The status card of a certificate. */

import { attempt, fallBackTo } from '../../core/async/interruption.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Field, Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { namespaceFlags } from '../../core/names/cluster-prefix.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Certificate } from '../../core/ports/certificates.ts';
import { describeDuration } from '../../core/time.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { describeIssuer, findIssuer } from './issuers.ts';

/** Issuer, names, validity and problems of a certificate. */
export async function showCertificate(context: RequestContext, certificate: Certificate): Promise<Card> {
  const name = formatObjectName(certificate);
  const now = context.clock.now();
  const left = Date.parse(certificate.notAfter ?? '') - now;
  const good = certificate.ready.status === 'True' && left > 0;
  const issuer = await describeIssuerStatus(context, certificate);
  return {
    state: certificate.issuing.now ? 'info' : good ? 'success' : 'warning',
    title: titleOf(certificate, name, left),
    fields: [
      { label: 'Issued by', value: issuer },
      { label: 'Names', value: certificate.dnsNames.join(', ') || 'none' },
      { label: 'Secret', value: `${certificate.namespace}/${certificate.secret}` },
      ...timeFields(certificate),
    ],
    lines: good ? [] : await problemLines(context, certificate),
    actions: certificate.issuing.now
      ? []
      : [{ label: 'Renew', command: botCommand('secret rotate', { target: name }) }],
  };
}

async function describeIssuerStatus(
  { certificates, call }: RequestContext,
  certificate: Certificate,
): Promise<string> {
  const name = describeIssuer(certificate);
  return attempt(call, async () => {
    const issuer = findIssuer(certificate, await certificates.issuers(call));
    if (issuer === 'missing') return `${name} (not found)`;
    if (issuer === undefined) return name;
    const { type, ready } = issuer;
    return `${name} (${type}), ${ready.status === 'True' ? 'Ready' : `not Ready: ${ready.message || ready.reason}`}`;
  }).recover((error) => `${name} (status unknown: ${error.problem})`);
}

function titleOf({ ready, issuing, revision, notAfter }: Certificate, name: string, left: number): string {
  if (issuing.now) return `Certificate ${name} is being issued`;
  if (notAfter !== undefined && left <= 0)
    return `Certificate ${name} expired ${describeDuration(-left)} ago`;
  if (ready.status !== 'True')
    return `Certificate ${name} is not Ready (${ready.reason || 'no reason given'})`;
  return `Certificate ${name} is Ready and expires in ${describeDuration(left)} (revision ${revision})`;
}

function timeFields({ notBefore, notAfter, renewalTime, lastFailure }: Certificate): readonly Field[] {
  const field = (label: string, time: string | undefined): readonly Field[] =>
    time === undefined ? [] : [{ label, value: [{ time }] satisfies Text }];
  return [
    ...field('Issued', notBefore),
    ...field('Expires', notAfter),
    ...field('Next renewal', renewalTime),
    ...field('Last failure', lastFailure),
  ];
}

/** Returns the problems that cert-manager reports. */
async function problemLines(
  { certificates, call }: RequestContext,
  certificate: Certificate,
): Promise<readonly Text[]> {
  const { ready, issuing } = certificate;
  const request = await certificates.lastRequest(certificate, call).catch(fallBackTo(undefined, call));
  return [
    ...(ready.message === '' ? [] : [`cert-manager reports “${ready.message}”`]),
    ...(issuing.message === '' ? [] : [`Issuance status: “${issuing.message}”`]),
    ...(request?.why === undefined ? [] : [`Its CertificateRequest reports “${request.why}”`]),
    describeCommand(certificate),
  ];
}

/** The bot only repeats the fixed words of cert-manager's messages. */
function describeCommand({ namespace }: Certificate): Text {
  return [
    'For the full text, run ',
    shell`kubectl describe certificates,certificaterequests ${namespaceFlags(namespace)}`,
  ];
}
