/** The rules that keep the stored form of a path's history in one directory. */

import { Visitor } from 'oxc-parser';
import type { Rule } from './rules.ts';

const codec = 'src/secrets/metadata/';

/** The other files that may touch the entries, by the reason why. */
const seeEntries = {
  carryThem: ['src/clients/vault/', 'src/ports/vault.ts'],
  // The worker is a separate program. It keeps its own notes and a receipt, which its adapter checks.
  haveTheirOwn: ['src/worker/', 'src/integrations/worker/issuers.ts'],
  // An ExternalSecret can copy any entry into its Secret.
  predictExternalSecrets: ['src/integrations/external-secrets/effects/vault-outline.ts'],
  // `custom` is the name of an issuer here.
  meanSomethingElse: ['src/ports/issuer-types.ts', 'src/core/secret-value.ts'],
};

const allowed = [codec, ...Object.values(seeEntries).flat()];

/** The functions that read or write entries by name. */
const entryFunctions = /\b(?:readList|readEntries|listPatch|entriesPatch|boundedListPatch|withPatch)\b/g;

export const seesNoRawMetadata: Rule = ({ path, code, parsed }) => {
  if (allowed.some((each) => path.startsWith(each))) return [];
  const found: string[] = [...(code.match(entryFunctions) ?? [])];
  if (code.includes('custom'))
    new Visitor({ Identifier: ({ name }) => void (name === 'custom' && found.push(name)) }).visit(
      parsed.program,
    );
  return [...new Set(found)].map((name) => `uses ${name}`);
};

/** `verified-clusters.ts` wraps the port, and passes the change on. */
const writers = [`${codec}update.ts`, `${codec}verified-clusters.ts`];

export const writesThroughUpdateHistory: Rule = ({ path, code }) =>
  !writers.includes(path) && /vault\s*\.annotate\b/i.test(code) ? ['calls vault.annotate'] : [];

/** The readers of the facts from which the state of a key follows. */
const factReaders =
  /\b(?:readEvidence|keysWithEvidence|readLoginTest|valueLineageOf|unrevokedCredentials|mayBeBack|mayBeRestoredIn|findRestoredOutside|restorableUntil|findMarkedKeys|isMarkedFor|stateOfValue|awaitsRevocation)\(/g;

/** Features ask `keyStateOf`, so that none grows its own rule. */
export const asksForTheStateOfAKey: Rule = ({ path, code }) =>
  [codec, 'src/secrets/key-state/'].some((each) => path.startsWith(each))
    ? []
    : [...new Set(code.match(factReaders))].map((name) => `calls ${name})`);
