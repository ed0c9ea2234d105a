/** Restates as JSON Schema the rules that the bot checks in code, so that Helm rejects values that the bot would refuse. */

import type { z } from 'zod';
import { nameForms, VaultMount, vaultPathSegment, WrittenVaultPath } from '../src/core/names/names.ts';
import { type IssuerSetting, issuerTypes } from '../src/core/ports/issuer-types.ts';
import { loginPresets, loginSchemes, loginTypes } from '../src/core/presets/presets.ts';
import { entrySettings, issuerSettings } from '../src/setup/config/problems/issuers.ts';
import { entryAliases } from '../src/setup/config/schema/issuers.ts';

const segment = vaultPathSegment.source.slice(1, -1);

const segments = `${segment}(?:/${segment})*`;

const patterns: readonly (readonly [z.core.$ZodType, string])[] = [
  ...[...nameForms].map(([schema, { source }]) => [schema, source] as const),
  [VaultMount, `^${segments}$`],
  [WrittenVaultPath.in, `^/*${segments}/*$`],
];

/** A copy of a schema, such as one with a description, shares the checks of the original. */
export function addNamePattern(field: {
  zodSchema: z.core.$ZodType;
  jsonSchema: { pattern?: string };
}): void {
  const firstCheck = ({ _zod }: z.core.$ZodType): unknown => _zod.def.checks?.[0];
  const found = patterns.find(([schema]) => firstCheck(schema) === firstCheck(field.zodSchema));
  if (found !== undefined) field.jsonSchema.pattern = found[1];
}

/** Types with the same rule share an entry. */
function rulesByType(rules: readonly (readonly [type: string, rule: object])[]): { allOf: object[] } {
  const groups = Map.groupBy(rules, ([, rule]) => JSON.stringify(rule));
  return {
    allOf: [...groups.values()].map((group) => ({
      if: { properties: { type: { enum: group.map(([type]) => type) } } },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: group[0]?.[1], // oxlint-disable-line unicorn/no-thenable
    })),
  };
}

function urlRule(schemes: readonly string[]): object {
  return { pattern: `^(?:${schemes.join('|')})://` };
}

function forbid(names: readonly string[]): Readonly<Record<string, false>> {
  return Object.fromEntries(names.map((name) => [name, false]));
}

const oneNameEach = {
  allOf: entryAliases.map((names) => ({ oneOf: names.map((name) => ({ required: [name] })) })),
};

const rulesOfIssuerTypes = rulesByType(
  Object.entries(issuerTypes).map(([type, { settings, schemes }]) => {
    const ruleFor = (names: readonly IssuerSetting[], more: object = {}): object => ({
      required: names.filter((name) => settings[name] === 'required'),
      properties: { ...more, ...forbid(names.filter((name) => settings[name] === undefined)) },
    });
    return [
      type,
      ruleFor(issuerSettings, {
        url: urlRule(schemes),
        entries: { items: ruleFor(entrySettings) },
      }),
    ];
  }),
);

export const issuerRules = {
  allOf: [...rulesOfIssuerTypes.allOf, { properties: { entries: { items: oneNameEach } } }],
};

export const checkRules = rulesByType(
  loginTypes.map((type) => {
    const preset = loginPresets[type];
    const { protocol = 'http' } = preset;
    const isS3 = protocol === 's3';
    const hasTlsMode = protocol === 'postgresql' || protocol === 'mariadb';
    const rule = {
      required: (['url', 'user'] as const).filter((field) => preset[field] === undefined),
      ...(isS3 && { oneOf: [{ required: ['idKey'] }, { required: ['user'] }] }),
      properties: {
        url: urlRule(loginSchemes[protocol]),
        options: { properties: forbid([...(hasTlsMode ? [] : ['tls']), ...(isS3 ? [] : ['region'])]) },
        ...forbid([
          ...(preset.user === 'none' ? ['user'] : []),
          ...(isS3 ? [] : ['idKey']),
          ...(protocol === 'http' ? [] : ['request', 'accepted', 'refused']),
        ]),
      },
    };
    return [type, rule];
  }),
);
