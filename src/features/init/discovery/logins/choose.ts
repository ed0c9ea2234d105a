/** Combines the uses of a key into one login. */

import type { LoginType } from '../../../../core/presets/presets.ts';
import { findClientLogin } from './client.ts';
import { asGuess, type FoundLogin, guessAddress, type KeyUse, type LoginField } from './login.ts';
import { findOidcLogin } from './oidc.ts';
import { findS3Login } from './s3.ts';
import { findServerLogin } from './server.ts';

export const loginFields = ['url', 'user', 'database', 'tls', 'region'] as const;

export type LoginFieldName = (typeof loginFields)[number];

export interface ChosenLogin extends FoundLogin {
  /** The use that showed most. */
  readonly use: KeyUse;
}

/**
 * `inPods` are the uses by workloads, and `inSecrets` those in the templates of its ExternalSecrets. An address that no
 * workload uses is only a suggestion. `namespaces` are those of all the key's readers.
 */
export function chooseLogin(
  inPods: readonly KeyUse[],
  inSecrets: readonly KeyUse[],
  namespaces: readonly string[],
): ChosenLogin | undefined {
  // Threat: a team that can't read the key names it in an ExternalSecret, to decide how and where it is sent.
  const hasProven = [...inPods, ...inSecrets].some(({ key }) => key.isProven);
  const counts = ({ key }: KeyUse): boolean => key.isProven || !hasProven;
  const found = inPods.flatMap(loginOf);
  const guessed = inSecrets.flatMap(loginOf).map((each) => ({ ...each, url: asGuess(each.url ?? {}) }));
  const all = [...found, ...guessed].filter(({ use }) => counts(use));
  const [best] = all.toSorted((one, other) => rankOf(one) - rankOf(other));
  if (best === undefined) return undefined;
  const same = all.filter((each) => isSameType(each, best.type));
  const fields = loginFields.flatMap((name) => {
    const own = best[name];
    return own === undefined ? [] : [[name, merge(name, own, rivalsFor(name, best, same))] as const];
  });
  // Threat: the reader without proof is the key's owner, and the one with proof has since lost its access.
  const agreeing = new Set(
    [
      best,
      ...found.filter((each) => isSameType(each, best.type) && each.url?.value && isAtSameServer(each, best)),
    ].map(namespaceOf),
  );
  return {
    ...best,
    ...Object.fromEntries(fields),
    isAdmin: [...found, ...guessed].some(({ isAdmin }) => isAdmin),
    setBy: [...found, ...guessed].find(({ setBy }) => setBy)?.setBy,
    isContested: namespaces.some((each) => !agreeing.has(each)),
  };
}

function namespaceOf({ use }: ChosenLogin): string {
  return use.app.namespace;
}

/** A server that is only known from an Ingress doesn't count, because anyone can claim a host name. */
function isAtSameServer(one: FoundLogin, other: FoundLogin): boolean {
  const isDirect = ({ server, endpoint, isServers }: FoundLogin): boolean =>
    server !== undefined && (isServers === true || endpoint?.service !== undefined);
  return isDirect(one) && isDirect(other)
    ? one.server === other.server
    : one.endpoint?.host === other.endpoint?.host;
}

function loginOf(use: KeyUse): readonly ChosenLogin[] {
  const login = findServerLogin(use) ?? findS3Login(use) ?? findOidcLogin(use) ?? findClientLogin(use);
  return login === undefined ? [] : [{ ...login, use }];
}

/** The server's own word counts most, and then the fewest questions. */
function rankOf(login: FoundLogin): number {
  const open = loginFields.filter((name) => login[name] !== undefined && login[name].value === undefined);
  const isUnreached = login.url?.value === undefined;
  return (login.isServers ? 0 : 100) + Number(isUnreached) * 10 + open.length + Number(!!login.possibleTypes);
}

function isSameType({ type, possibleTypes = [type] }: FoundLogin, wanted: LoginType): boolean {
  return possibleTypes.includes(wanted);
}

function mayBeAtSameServer(one: FoundLogin, other: FoundLogin): boolean {
  return one.url?.value === undefined || isAtSameServer(one, other);
}

/** Returns the values that the key's other uses give a field. */
function rivalsFor(
  name: LoginFieldName,
  best: ChosenLogin,
  all: readonly ChosenLogin[],
): readonly LoginField[] {
  const isOpen = best[name]?.value === undefined;
  // One login can have several databases and buckets.
  if (!isOpen && name !== 'url' && name !== 'user') return [];
  return all.flatMap((each) => {
    const isOwnTeam = namespaceOf(each) === namespaceOf(best);
    const isRelevant = name === 'url' ? isOpen || !isAtSameServer(each, best) : mayBeAtSameServer(each, best);
    // A server's word overrules only its own team's clients and replicas. Threat: another reader poses as the server.
    if (!isRelevant || (!isOpen && best.isServers && isOwnTeam)) return [];
    const field = each[name] ?? {};
    return isOpen && !isOwnTeam ? asGuess(field) : field;
  });
}

function merge(name: LoginFieldName, own: LoginField, rivals: readonly LoginField[]): LoginField {
  const known = [own, ...rivals].filter(({ value }) => value !== undefined);
  const values = new Set(known.map(({ value }) => value));
  if (name === 'url' && values.size !== 1) return guessAddress([own, ...rivals]);
  const all = [own, ...rivals];
  const { storedIn } = all.find((each) => each.storedIn) ?? own;
  const [first = { ...(all.find(({ suggestion }) => suggestion) ?? own), storedIn }] = known;
  return values.size > 1 ? asGuess(first) : first;
}
