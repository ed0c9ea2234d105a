/** Doctor check for known vulnerabilities in the server's release. */

import { type Finding, findingsFor, listSome } from '../../../../core/ports/doctor.ts';
import type { Replica } from '../../../../core/ports/vault.ts';
import { isOlder, parseVersion } from '../../../../core/versions.ts';

const findings = findingsFor('Vault');

/** For each product, a recent advisory that matters to any installation, and the first release without it. */
const advisories = {
  openbao: { name: 'OpenBao', id: 'GHSA-rh46-vc3j-w2w3', fixedIn: '2.6.2', backports: [] },
  hashicorp: {
    name: 'Vault',
    id: 'CVE-2026-3605',
    fixedIn: '2.0.0',
    backports: ['1.21.5', '1.20.10', '1.19.16'],
  },
} as const;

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
  const { name, id, fixedIn, backports } = advisories[product];
  const hasBackport = (version: string): boolean =>
    backports.some((fix) => minorOf(fix) === minorOf(version) && !isOlder(version, fix));
  const affected = known.filter((version) => isOlder(version, fixedIn) && !hasBackport(version));
  if (affected.length === 0) return [findings.ok(`${name} isn’t affected by ${id}`, listSome(known))];
  const what = `${name} ${listSome(affected)} has known vulnerabilities`;
  return [findings.warning(what, `including ${id}, fixed in ${fixedIn}`, 'Upgrade to the latest release.')];
}

function minorOf(version: string): string {
  return version.slice(0, version.lastIndexOf('.'));
}
