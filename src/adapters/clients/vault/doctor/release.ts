/** Doctor check for known vulnerabilities in the server's release. */

import type { VaultProduct } from '../../../../core/cards/shell-command.ts';
import { type Finding, findingsFor, listSome } from '../../../../core/ports/doctor.ts';
import type { Replica } from '../../../../core/ports/vault.ts';
import { isOlder, parseVersion } from '../../../../core/versions.ts';

const findings = findingsFor('Vault');

interface Advisory {
  readonly id: string;
  /** The first release without it, and the earlier release lines that got the fix. */
  readonly fixedIn: string;
  readonly backports: readonly string[];
}

const names: Readonly<Record<VaultProduct, string>> = { openbao: 'OpenBao', hashicorp: 'Vault' };

/** For each product, recent advisories that matter to any installation, oldest first. */
const advisories: Readonly<Record<VaultProduct, readonly Advisory[]>> = {
  openbao: [
    { id: 'GHSA-rh46-vc3j-w2w3', fixedIn: '2.6.2', backports: [] },
    { id: 'CVE-2026-115356', fixedIn: '2.7.1', backports: ['2.6.4'] },
  ],
  hashicorp: [{ id: 'CVE-2026-3605', fixedIn: '2.0.0', backports: ['1.21.5', '1.20.10', '1.19.16'] }],
};

/**
 * Warns if a Vault node runs a version with a known vulnerability. Skips unreachable nodes, because another check
 * reports them.
 */
export function checkRelease(replicas: readonly Replica[]): readonly Finding[] {
  const reachable = replicas.filter(({ state }) => state !== 'unreachable');
  const product = reachable[0]?.product;
  if (reachable.length === 0) return [];
  const versions = [...new Set(reachable.map(({ version = '' }) => parseVersion(version)))];
  const known = versions.filter((version) => version !== undefined);
  if (product === undefined || known.length < versions.length) {
    const fix = 'Look up the server’s version, and check whether any security advisories apply to it.';
    return [
      findings.unknown(
        'whether the server has known vulnerabilities',
        'the server doesn’t report its version',
        fix,
      ),
    ];
  }
  const name = names[product];
  for (const advisory of advisories[product]) {
    const affected = known.filter((version) => isAffected(version, advisory));
    if (affected.length === 0) continue;
    const { id, fixedIn } = advisory;
    const what = `${name} ${listSome(affected)} has known vulnerabilities`;
    return [findings.warning(what, `including ${id}, fixed in ${fixedIn}`, 'Upgrade to the latest release.')];
  }
  const ids = advisories[product].map(({ id }) => id).join(' or ');
  return [findings.ok(`${name} isn’t affected by ${ids}`, listSome(known))];
}

function isAffected(version: string, { fixedIn, backports }: Advisory): boolean {
  const hasBackport = backports.some((fix) => minorOf(fix) === minorOf(version) && !isOlder(version, fix));
  return isOlder(version, fixedIn) && !hasBackport;
}

function minorOf(version: string): string {
  return version.slice(0, version.lastIndexOf('.'));
}
