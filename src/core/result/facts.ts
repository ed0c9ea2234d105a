/** Builds the facts of a result. It needs only the schema's types, so the bot doesn't load the schema. */

import type { ChatelaineError } from '../errors.ts';
import type { ResultFacts } from './schema.ts';

export function errorFacts({ code, outcomeUnknown = false, candidates }: ChatelaineError): ResultFacts {
  return { error: { code, mayHaveChanged: outcomeUnknown || code === 'stopping', candidates } };
}

/** Concatenates the lists in several results. Their other fields are left out. */
export function joinFacts(all: readonly ResultFacts[]): ResultFacts {
  const lists = all
    .flatMap((facts) => Object.entries<unknown>(facts))
    .filter(([, value]) => Array.isArray(value));
  const joined = [...Map.groupBy(lists, ([key]) => key)].map(([key, group]) => [
    key,
    [...new Set(group.flatMap(([, list]) => list))],
  ]);
  return Object.fromEntries(joined) as ResultFacts;
}

/** Names the Vault of each path and role that doesn't name one yet, because several Vaults can have the same path. */
export function factsInVault(name: string | undefined, facts: ResultFacts): ResultFacts {
  if (name === undefined) return facts;
  return {
    ...facts,
    ...(facts.paths && { paths: facts.paths.map((each) => ({ vault: name, ...each })) }),
    ...(facts.roles && { roles: facts.roles.map((each) => ({ vault: name, ...each })) }),
  };
}
