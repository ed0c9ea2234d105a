/** Finds mistakes in the logins of checks and issuers that the schema can't express. */

import { isDeepStrictEqual } from 'node:util';
import { maxChecks } from '../../../core/ports/login-job.ts';
import { isAppType } from '../../../core/presets/changes.ts';
import {
  type HttpRequestFields,
  type HttpTest,
  type Placeholder,
  placeholdersIn,
} from '../../../core/presets/fields.ts';
import { httpTestOf, loginPresets, loginSchemes } from '../../../core/presets/presets.ts';
import type { CheckSettings } from '../../../core/presets/settings.ts';
import { allChecks } from '../checks.ts';
import { locateIssuerEntry, pathInMount } from '../issuers.ts';
import type { IssuerSection } from '../schema/issuers.ts';
import type { Configuration } from '../schema/schema.ts';
import { locationProblems, schemeProblems } from './issuers.ts';
import { type Problem, problemIf, within } from './schema.ts';

export function checkProblems(configuration: Configuration): readonly Problem[] {
  const count = allChecks(configuration).length;
  return [
    ...listProblems(configuration),
    ...within(['worker', 'issuers'], configuration.worker?.issuers ?? [], appProblems),
    ...problemIf(
      count > maxChecks,
      ['worker'],
      `has ${count} login checks, including those of its issuers. The limit is ${maxChecks}`,
    ),
  ];
}

function listProblems(configuration: Configuration): readonly Problem[] {
  const seen = new Set<string>();
  return within(['worker', 'checks'], configuration.worker?.checks ?? [], (check) => {
    const name = JSON.stringify([
      locateIssuerEntry(configuration, check),
      pathInMount(configuration, check),
      check.key,
    ]);
    const isRepeated = seen.has(name);
    seen.add(name);
    return [
      ...problemIf(isRepeated, ['key'], 'already has a check. List each key of a path only once'),
      ...locationProblems(configuration, check),
      ...typeProblems(check),
    ];
  });
}

function typeProblems(check: CheckSettings): readonly Problem[] {
  const { type, url, user, idKey, options } = check;
  const preset = loginPresets[type];
  const { protocol = 'http' } = preset;
  const required = (key: string, isMissing: boolean): readonly Problem[] =>
    problemIf(isMissing, [key], `is required for the type ${type}`);
  const unsupported = (key: string, value: unknown, isSupported: boolean): readonly Problem[] =>
    problemIf(
      value !== undefined && !isSupported,
      key.split('.'),
      `isn’t supported by the type ${type}. Remove it`,
    );
  return [
    ...required('url', (url ?? preset.url) === undefined),
    ...schemeProblems(url, loginSchemes[protocol]),
    ...required('user', user === undefined && preset.user === undefined),
    ...unsupported('user', user, preset.user !== 'none'),
    ...unsupported('idKey', idKey, protocol === 's3'),
    ...problemIf(
      protocol === 's3' && (idKey === undefined) === (user === undefined),
      ['idKey'],
      'or `user` must provide the S3 key’s ID. Set exactly one of them',
    ),
    ...problemIf(idKey === check.key, ['idKey'], 'must differ from `key`'),
    ...unsupported('options.tls', options?.tls, protocol === 'postgresql' || protocol === 'mariadb'),
    ...unsupported('options.region', options?.region, protocol === 's3'),
    ...(protocol === 'http'
      ? httpTestProblems(preset, check, user !== undefined || preset.user === undefined)
      : (['request', 'accepted', 'refused'] as const).flatMap((key) => unsupported(key, check[key], false))),
  ];
}

function httpTestProblems(preset: HttpTest, own: HttpTest, hasUser: boolean): readonly Problem[] {
  const { request, accepted, refused } = httpTestOf(preset, own);
  const isBasic = request.auth === 'basic' || request.auth === 'oauth-basic';
  const usesUser = isBasic || JSON.stringify([request, accepted, refused]).includes('$user');
  return [
    ...requestProblems(request, ['$user', '$value']).map((each) => ({ ...each, key: ['request'] })),
    ...problemIf(usesUser && !hasUser, ['user'], 'is required, because the request or a response uses it'),
    ...problemIf(
      request.auth === 'none' && !placeholdersIn(request).includes('$value'),
      ['request'],
      'never sends the value. Set a header or a field to $value',
    ),
    ...problemIf(
      accepted.some((one) => refused.some((other) => isDeepStrictEqual(one, other))),
      ['refused'],
      'lists a response that also counts as accepted',
    ),
  ];
}

function appProblems(issuer: IssuerSection): readonly Problem[] {
  const { type, change, secretName } = issuer;
  if (!isAppType(type)) return [];
  const known: Placeholder[] = [
    '$user',
    '$value',
    '$new',
    '$realm',
    ...(secretName ? (['$adminToken'] as const) : []),
  ];
  const setters = change?.filter((step) => placeholdersIn(step).includes('$new'));
  return [
    ...httpTestProblems(loginPresets[type], issuer, true),
    ...problemIf(
      setters !== undefined && setters.length !== 1,
      ['change'],
      'must have exactly one request with $new',
    ),
    ...within(['change'], change ?? [], (step) => {
      const problems = requestProblems(step, known);
      known.push(...Object.keys(step.keep ?? {}).map((name) => `$${name}` as Placeholder));
      return problems;
    }),
  ];
}

function requestProblems(request: HttpRequestFields, known: readonly Placeholder[]): readonly Problem[] {
  const { method, json, form } = request;
  const unknown = placeholdersIn(request).find((each) => !known.includes(each as Placeholder));
  return [
    ...problemIf(json !== undefined && form !== undefined, [], 'can have `json` or `form`, but not both'),
    ...problemIf(
      method === 'GET' && (json ?? form) !== undefined,
      [],
      'can’t have a body with the method GET',
    ),
    ...problemIf(
      unknown !== undefined,
      [],
      `has a field with a $ that isn’t a placeholder. A placeholder is a whole field, and one of: ${known.join(', ')}`,
    ),
  ];
}
