/** The types of issuers, with what the bot needs to know about each. Only the worker knows their APIs. */

import { type AppType, changePresets } from '../presets/changes.ts';

export const maxIssuers = 20;

export const maxIssuerEntries = 100;

type Use = 'required' | 'optional';

interface IssuerTraits {
  /** See `IssuerEntry.method`. */
  readonly method: 'issue' | 'apply' | 'replace';
  readonly schemes: readonly string[];
  /** Whether an identity can have enough credentials for several entries. */
  readonly sharesIdentities: boolean;
  /** The settings that depend on the type. Those that aren't listed aren't supported. */
  readonly settings: Readonly<Partial<Record<IssuerSetting, Use>>>;
}

export type IssuerSetting =
  | 'secretName'
  | 'request'
  | 'accepted'
  | 'refused'
  | 'change'
  | 'url'
  | 'image'
  | 'command'
  | 'deleteAfter'
  | 'idKey'
  | 'initialId'
  | 'lifetime';

function api(settings: IssuerTraits['settings']): IssuerTraits {
  return {
    method: 'issue',
    schemes: ['https', 'http'],
    sharesIdentities: true,
    settings: {
      secretName: 'required',
      url: 'optional',
      deleteAfter: 'optional',
      initialId: 'optional',
      ...settings,
    },
  };
}

function database(...schemes: readonly string[]): IssuerTraits {
  return {
    method: 'apply',
    schemes,
    sharesIdentities: false,
    settings: { secretName: 'required', url: 'required' },
  };
}

function app(type: AppType): IssuerTraits {
  const { admin, steps } = changePresets[type];
  const test = { request: 'optional', accepted: 'optional', refused: 'optional' } as const;
  return {
    method: 'replace',
    schemes: ['https', 'http'],
    sharesIdentities: false,
    settings: {
      url: 'required',
      ...(admin && { secretName: admin }),
      ...test,
      change: steps ? 'optional' : 'required',
    },
  };
}

const apps = Object.fromEntries(Object.keys(changePresets).map((type) => [type, app(type as AppType)]));

export const issuerTypes = {
  garage: api({ url: 'required', idKey: 'required', lifetime: 'optional' }),
  'aws-iam': { ...api({ idKey: 'required' }), sharesIdentities: false },
  cloudflare: api({ lifetime: 'optional' }),
  postgresql: database('postgresql', 'postgres'),
  mariadb: database('mariadb', 'mysql'),
  custom: api({ image: 'required', command: 'required', idKey: 'required', lifetime: 'optional' }),
  ...(apps as Record<AppType, IssuerTraits>),
} satisfies Record<string, IssuerTraits>;

export type IssuerType = keyof typeof issuerTypes;
