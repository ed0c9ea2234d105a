/** The doctor check that scores the Vault paths of new secrets against those of the existing ones. */

import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { isWeak } from '../../core/leave-one-out.ts';
import type { SecretPathTemplate } from '../../core/names/path-templates.ts';
import { type DoctorCheck, findingsFor } from '../../core/ports/doctor.ts';
import type { GitHost } from '../../core/ports/git-host.ts';
import { pathsOf } from '../../engine/permissions/visible-secrets.ts';
import { describePattern, describeScore, learnVaultPaths } from '../../repository/naming/vault-paths.ts';
import { yamlFiles } from '../../repository/references.ts';
import type { DoctorSource } from '../feature.ts';
import { repositoryReader } from './plan/repository.ts';

const findings = findingsFor('Git');

export function pathConventionCheck(
  own: NonNullable<DoctorSource['ownCluster']>,
  host: GitHost,
  configured: SecretPathTemplate | undefined,
): DoctorCheck {
  const { cluster, secretSync } = own;
  return {
    area: 'Git',
    async inspect(call) {
      await own.waitForCaches(call);
      // Other checks report why the caches are empty, or the Git host can't be read.
      if (!cluster.health().ready) return [];
      const files = await manifestPaths(host, call);
      if (files === undefined) return [];
      const readers = secretSync.externalSecrets().map((each) => ({ ...each, paths: pathsOf(each) }));
      const learned = learnVaultPaths(readers, files);
      const score = configured === undefined ? learned.score : learned.scoreOf(configured);
      if (score.total < 2) return [];
      const what = `the Vault path pattern for new secrets ${describeScore(score)}`;
      if (configured === undefined) {
        const question = isWeak(score) ? '. The bot asks for the path if it is unclear' : '';
        return [
          findings.ok(
            what,
            `learned from your ExternalSecrets, usually ${describePattern(learned.pattern)}${question}`,
          ),
        ];
      }
      const evidence = `gitops.secretPath is ${configured}`;
      const fix = `Remove gitops.secretPath to follow each secret’s neighbours, which ${describeScore(learned.score)}.`;
      return [
        isWeak(score) && !isWeak(learned.score)
          ? findings.warning(what, evidence, fix)
          : findings.ok(what, evidence),
      ];
    },
  };
}

async function manifestPaths(host: GitHost, call: Call): Promise<readonly string[] | undefined> {
  try {
    const commit = await host.head(host.base, call);
    return commit && (await yamlFiles(repositoryReader(host, commit, call))).files;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return undefined;
  }
}
