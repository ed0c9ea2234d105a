/** The certificates in `secret list` and on a user's home page. */

import type { OtherSecrets, StartListing } from '../../../commands/secret/list/others.ts';
import { type Call, within } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { formatPlainName } from '../../core/names/locate.ts';
import { type Actor, formatObjectName } from '../../core/names/names.ts';
import type { Certificate } from '../../core/ports/certificates.ts';
import { compareNames, count } from '../../core/text.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Fleet, View } from '../../engine/operation.ts';
import { mountViews } from '../../engine/views.ts';
import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import { type HomeSection, maxSecretsOnHome } from '../../workflows/review/home.ts';

interface Listed extends Certificate {
  readonly view: View;
}

const waitMs = 3_000;

/** Lists those that the actor may read, in every cluster. */
async function readCertificates(
  fleet: Fleet,
  actor: Actor,
  call: Call,
): Promise<Pick<OtherSecrets, 'gaps'> & { readonly found: readonly Listed[] }> {
  const gaps: OtherSecrets['gaps'][number][] = [];
  const lists = mountViews(fleet).map((view) =>
    attempt(call, async () => {
      const list = await within(call, waitMs, 'listing certificates', (each) => view.certificates.list(each));
      return (list.state === 'installed' ? list.certificates : [])
        .filter(({ namespace }) => view.permissions.allows(actor, 'read', { namespace }))
        .map((each) => ({ ...each, view }));
    }).recover(({ code, problem }) => {
      gaps.push({
        task: 'list the certificates',
        problem,
        isLasting: code === 'kubernetes-denied',
      });
      return [];
    }),
  );
  const found = uniqueBy((await Promise.all(lists)).flat(), formatObjectName);
  return { found: found.toSorted((a, b) => compareNames(formatObjectName(a), formatObjectName(b))), gaps };
}

function isReady({ ready }: Certificate): boolean {
  return ready.status === 'True';
}

function describeState(certificate: Certificate): string {
  return isReady(certificate) ? 'Ready' : `not Ready (${certificate.ready.reason || 'no reason given'})`;
}

export function listCertificates({ fleet, actor, call }: CommandContext): ReturnType<StartListing> {
  const reading = readCertificates(fleet, actor, call);
  // The caller may fail without asking for it.
  reading.catch(() => undefined);
  return async (isWanted): Promise<OtherSecrets> => {
    const { found, gaps } = await reading;
    const shown = found.filter((each) => isWanted(each.namespace, () => [formatPlainName(each)]));
    return {
      noun: 'certificate',
      source: 'certificates',
      rows: shown.map(({ view: { cluster, workloads }, ...each }) => ({
        name: formatObjectName(each),
        changedAt: each.notBefore,
        expiresAt: each.notAfter,
        isAutomatic: true,
        hasProblem: !isReady(each),
        describe: () => ({
          apps: cluster.health().ready
            ? workloads.workloadsUsing(each.namespace, each.secret).length
            : undefined,
          note: `certificate, ${describeState(each)}`,
        }),
      })),
      gaps,
      facts: () => ({
        certificates: shown.map((each) => ({
          name: formatObjectName(each),
          revision: each.revision,
          ready: isReady(each),
          notAfter: each.notAfter,
        })),
      }),
    };
  };
}

/** An outage of the cluster has its own card, so this one doesn't repeat it. */
export const certificatesOnHome: HomeSection = async ({ fleet }, actor, call) => {
  const { found } = await readCertificates(fleet, actor, call);
  const card: Card = {
    state: found.every(isReady) ? 'info' : 'warning',
    title: count(found.length, 'certificate'),
    lines: found
      .toSorted((a, b) => Number(isReady(a)) - Number(isReady(b)))
      .slice(0, maxSecretsOnHome)
      .map(lineOf),
    actions:
      found.length > maxSecretsOnHome ? [{ label: 'List all', command: botCommand('secret list') }] : [],
  };
  return { tasks: [], notes: [], cards: found.length === 0 ? [] : [card] };
};

function lineOf(certificate: Certificate): Text {
  const { notAfter: time } = certificate;
  return [
    `• ${formatObjectName(certificate)}: ${describeState(certificate)}`,
    ...(time === undefined ? [] : [', valid until ', { time }]),
  ];
}
