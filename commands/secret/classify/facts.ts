/** The JSON result of `secret classify`. */

import { otherHolderFacts } from '../../../src/changes/delivery/facts.ts';
import { otherHolder } from '../../../src/changes/delivery/inventory.ts';
import { unsupportedPathHolder } from '../../../src/changes/holders/unsupported-holders.ts';
import type { ResultFacts } from '../../../src/core/result/schema.ts';
import { checkUrlOf } from '../../../src/features/init/discovery/entries.ts';
import type { EntryProposal } from '../../../src/features/init/discovery/finding.ts';
import { describeEvidence, describeWarning } from '../../../src/features/init/discovery/wording.ts';
import type { Scope } from '../policy/scope.ts';
import { questionsIn } from './keys.ts';
import type { KeyOverview } from './overview.ts';

export function overviewFacts(scope: Scope, keys: readonly KeyOverview[]): ResultFacts {
  return {
    ...otherHolderFacts(scope.unsupported.map(unsupportedPathHolder).map(otherHolder)),
    unclassified: questionsIn(scope).map(({ id, suggestion }) => ({ id, suggestion })),
    classification: keys.map((key) => ({
      id: key.id,
      class: key.class,
      location: key.location,
      evidence: key.evidence.map((each) => ({ code: each.code, text: describeEvidence(each) })),
      warnings: key.warnings.map((each) => ({ code: each.code, text: describeWarning(each) })),
      entries: [...entryFacts('check', key.check), ...entryFacts('issuer', key.issuer)],
    })),
  };
}

function entryFacts(kind: 'check' | 'issuer', proposal: EntryProposal | undefined) {
  if (proposal === undefined) return [];
  const { type, user, idKey, missing, confirm } = proposal;
  return [
    {
      kind,
      type,
      url: checkUrlOf(proposal),
      user,
      idKey,
      missing: missing.map(({ field }) => field),
      confirm,
    },
  ];
}
