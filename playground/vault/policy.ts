/** Evaluates Vault ACL policies. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { manifestsDirectory } from '../files.ts';

/** One `path "…" { … }` of a policy. */
export interface PolicyRule {
  readonly path: string;
  readonly capabilities: readonly string[];
  /** Absent: any parameters are allowed. `[]` after a name allows any value. */
  readonly allowedParameters?: ReadonlyMap<string, readonly string[]>;
}

interface Access {
  /** Without a leading slash. */
  readonly path: string;
  readonly capability: string;
  /** Names of the parameters in the body. */
  readonly parameters: readonly string[];
}

/** Parses the part of HCL that policies use. Throws for anything else, so that nothing is ignored. */
export function parsePolicy(hcl: string): readonly PolicyRule[] {
  const text = hcl.replace(/^\s*(?:#|\/\/).*$/gm, '');
  const rules: PolicyRule[] = [];
  let rest = text.trim();
  while (rest !== '') {
    const head = /^path\s+"([^"]+)"\s*\{/.exec(rest);
    if (head === null) throw new Error(`policy: expected a path at: ${rest.slice(0, 40)}`);
    const end = closing(rest, head[0].length);
    rules.push(readRule(head[1] ?? '', rest.slice(head[0].length, end)));
    rest = rest.slice(end + 1).trim();
  }
  return rules;
}

/** Returns the position of the closing brace that matches the opening brace just before `from`. */
function closing(text: string, from: number): number {
  let depth = 1;
  for (let at = from; at < text.length; at += 1) {
    if (text[at] === '{') depth += 1;
    if (text[at] === '}') depth -= 1;
    if (depth === 0) return at;
  }
  throw new Error('policy: a brace is not closed');
}

function readRule(path: string, body: string): PolicyRule {
  const capabilities = /\bcapabilities\s*=\s*\[([^\]]*)\]/.exec(body);
  const allowed = /\ballowed_parameters\s*=\s*\{([^}]*)\}/.exec(body);
  const left = body
    .replace(capabilities?.[0] ?? '', '')
    .replace(allowed?.[0] ?? '', '')
    .trim();
  if (capabilities === null || left !== '') throw new Error(`policy: ${path} holds what is not known here`);
  return {
    path,
    capabilities: strings(capabilities[1] ?? ''),
    ...(allowed === null ? {} : { allowedParameters: parameters(allowed[1] ?? '') }),
  };
}

function strings(text: string): string[] {
  return [...text.matchAll(/"([^"]*)"/g)].map((match) => match[1] ?? '');
}

function parameters(text: string): ReadonlyMap<string, readonly string[]> {
  return new Map(
    [...text.matchAll(/"([^"]+)"\s*=\s*\[([^\]]*)\]/g)].map((match) => [
      match[1] ?? '',
      strings(match[2] ?? ''),
    ]),
  );
}

/** Whether any rule allows the access. The most specific path decides, and rules for the same path add up. */
export function isAllowed(rules: readonly PolicyRule[], access: Access): boolean {
  const best = bestRules(rules, access.path);
  if (best.some((rule) => rule.capabilities.includes('deny'))) return false;
  return best.some((rule) => rule.capabilities.includes(access.capability) && allowsParameters(rule, access));
}

function bestRules(rules: readonly PolicyRule[], path: string): readonly PolicyRule[] {
  const matching = rules
    .filter((rule) => matches(rule.path, path))
    .toSorted((a, b) => compare(b.path, a.path));
  return matching.filter((rule) => rule.path === matching[0]?.path);
}

/**
 * Returns the capabilities on a path, as sys/capabilities-self reports them. No capabilities are reported as `deny`.
 */
export function capabilitiesOn(rules: readonly PolicyRule[], path: string): readonly string[] {
  const all = new Set(bestRules(rules, path).flatMap(({ capabilities }) => capabilities));
  return all.size === 0 || all.has('deny') ? ['deny'] : [...all].toSorted();
}

function allowsParameters(
  { allowedParameters }: PolicyRule,
  { capability, parameters: given }: Access,
): boolean {
  if (allowedParameters === undefined || !['create', 'update', 'patch'].includes(capability)) return true;
  return allowedParameters.has('*') || given.every((name) => allowedParameters.has(name));
}

/** `+` matches one segment, `*` at the end matches any rest. */
function matches(pattern: string, path: string): boolean {
  if (!pattern.includes('+'))
    return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : path === pattern;
  const form = pattern
    .replace(/[.?^${}()|[\]\\]/g, String.raw`\$&`)
    .replaceAll('+', '[^/]+')
    .replace(/\*$/, '.*');
  return new RegExp(`^${form}$`).test(path);
}

/**
 * Compares paths by Vault's priority rules: a later first wildcard wins, then no trailing `*`, then fewer `+`, then
 * length.
 */
function compare(a: string, b: string): number {
  return (
    firstWildcard(a) - firstWildcard(b) ||
    Number(b.endsWith('*')) - Number(a.endsWith('*')) ||
    b.split('+').length - a.split('+').length ||
    a.length - b.length
  );
}

function firstWildcard(path: string): number {
  const at = path.search(/[+*]/);
  return at < 0 ? Number.MAX_SAFE_INTEGER : at;
}

const folder = join(manifestsDirectory, 'vault');

/** The rules of the built-in `default` policy that matter here. */
const defaultPolicy = `
path "auth/token/lookup-self" { capabilities = ["read"] }
path "auth/token/renew-self" { capabilities = ["update"] }
path "auth/token/revoke-self" { capabilities = ["update"] }
`;

/** Loads the policies from manifests/vault, so that the bot runs with the policy that it ships with. */
export function loadPolicies(): Map<string, readonly PolicyRule[]> {
  const policies = new Map([['default', parsePolicy(defaultPolicy)]]);
  for (const name of ['chatelaine', 'chatelaine-restore', 'external-secrets']) {
    const file = join(folder, `${name}.hcl`);
    if (existsSync(file)) policies.set(name, parsePolicy(readFileSync(file, 'utf8')));
  }
  return policies;
}
