/** `secret new`: opens a pull request that creates a secret, or adds keys to an existing one. */

import { z } from 'zod';
import type { Answer } from '../../src/core/card.ts';
import { isKnownError } from '../../src/core/errors.ts';
import { PropertyName, VaultPath } from '../../src/core/names.ts';
import { reasonArgument, typedName } from '../../src/dispatcher/argument-schemas.ts';
import type { CommandContext } from '../../src/dispatcher/command.ts';
import { defineCommand } from '../../src/dispatcher/command.ts';
import type { SyncedSecret } from '../../src/ports/secret-sync.ts';
import { startApply } from '../../src/proposals/apply.ts';
import { askForValues } from '../../src/proposals/bootstrap-values.ts';
import type { Category } from '../../src/proposals/manifests/manifests.ts';
import { categories } from '../../src/proposals/manifests/manifests.ts';
import { planAddition, secretToExtend } from '../../src/proposals/plan-addition.ts';
import { planEdit } from '../../src/proposals/plan-edit.ts';
import type { NewSecretRequest } from '../../src/proposals/plan-new.ts';
import { planNewSecret } from '../../src/proposals/plan-new.ts';
import { startProposal } from '../../src/proposals/propose.ts';
import { alphabets, valueKinds } from '../../src/secrets/generate.ts';
import type { ValueSourceKind } from '../../src/secrets/value-sources.ts';
import {
  propertyNames,
  userProvidedNames,
  valueSourceKinds,
  valueSources,
} from '../../src/secrets/value-sources.ts';
import { inMountOfStore, mountArgument, targetOfChange, viewForChange } from './choose-cluster.ts';
import { choosePathCard } from './new-cards.ts';

const categoryMeanings: Record<Category, string> = {
  bootstrap: 'encrypted in Git, for secrets that are needed before Vault starts',
  infrastructure: 'in Vault, for platform services such as databases and storage',
  application: 'in Vault, for a single app’s passwords and API keys',
  certificate: 'issued by cert-manager, which also generates the key',
};

const kindMeanings: Record<ValueSourceKind, string> = {
  password: 'random letters and digits, unless you choose another character set',
  hex: 'random bytes, hex-encoded',
  base64: 'random bytes, base64-encoded',
  base64url: 'random bytes, in URL-safe base64',
  digits: '0 to 9',
  uuid: 'a random UUID',
  ssh: 'an Ed25519 SSH key pair, stored as KEY and KEY.pub',
  age: 'an age key pair, stored as KEY.agekey and KEY.pub',
  wireguard: 'a WireGuard key pair, stored as KEY and KEY.pub',
  'rsa-3072': 'a 3072-bit RSA key pair in PEM format, stored as KEY.key and KEY.pub',
  'rsa-4096': 'a 4096-bit RSA key pair in PEM format, stored as KEY.key and KEY.pub',
  'ec-p256': 'a P-256 key pair in PEM format, stored as KEY.key and KEY.pub',
  htpasswd: 'a password, plus its basic auth entry in KEY.htpasswd',
  typed: 'enter your own value on a one-time web page',
};

/** A certificate has no keys or values for the bot to generate. */
const categoriesWithValues = [
  'bootstrap',
  'infrastructure',
  'application',
] as const satisfies readonly Category[];

export const newSecret = defineCommand({
  name: 'secret new',
  notDone: (target) => `Couldn’t open a pull request for ${target}`,
  summary: 'Open a pull request that adds a secret',
  details:
    'Chatelaine can generate the values, or you can enter your own. They reach the cluster after the pull request is approved and merged. For an application or infrastructure secret, the pull request adds an ExternalSecret or extends an existing one, and the values are written to Vault after the merge. For a certificate, it adds a cert-manager Certificate. For a bootstrap secret, it adds a SOPS-encrypted file. To change an existing encrypted file, use the sops CLI.',
  examples: [
    'secret new media/jellyseerr api-key',
    'secret new home/mealie db-password --database paperless-db',
    'secret new network/web --category certificate --dns web.example.org',
  ],
  permission: 'propose',
  writes: true,
  needsPerson: ({ category, kind, typed }) =>
    category === 'bootstrap' && (kind === 'typed' || typed !== undefined),
  args: z.object({
    category: z.enum(categories).default('application').meta({
      title: 'Category',
      description: 'Where to store the secret',
      meanings: categoryMeanings,
    }),
    target: typedName(3).meta({
      title: 'Name',
      description:
        'Name of the new secret as namespace/name, such as media/jellyseerr or staging:media/jellyseerr',
    }),
    properties: z
      .array(PropertyName)
      .max(50)
      .default([])
      .meta({
        title: 'Keys',
        description: 'Names of the keys to create, such as api-key',
        requiredIfApplicable: true,
        onlyWith: { category: categoriesWithValues },
      }),
    dns: z
      .array(z.string().min(1).max(253))
      .max(50)
      .default([])
      .meta({
        title: 'DNS names',
        description: 'DNS names for the certificate, such as web.example.org',
        requiredIfApplicable: true,
        onlyWith: { category: ['certificate'] },
      }),
    kind: z
      .enum(valueSourceKinds)
      .default('password')
      .meta({
        title: 'Kind',
        description: 'Type of value to generate',
        meanings: kindMeanings,
        onlyWith: { category: categoriesWithValues },
      }),
    length: z
      .int()
      .min(1)
      .max(1024)
      .optional()
      .meta({
        title: 'Length',
        description: 'Length of each value, in characters',
        onlyWith: { kind: valueKinds.filter((kind) => kind !== 'uuid') },
      }),
    alphabet: z
      .enum(alphabets)
      .optional()
      .meta({
        title: 'Alphabet',
        description: 'Characters to use in a password',
        onlyWith: { kind: ['password'] },
      }),
    comment: z
      .string()
      .min(1)
      .max(100)
      .optional()
      .meta({
        title: 'Comment',
        description: 'One-word comment for the public key, such as deploy@home-ops',
        onlyWith: { kind: ['ssh'] },
      }),
    typed: z
      .array(PropertyName)
      .max(50)
      .default([])
      .meta({
        title: 'Entered by you',
        description: 'Additional keys whose values you will enter yourself',
        onlyWith: { category: categoriesWithValues },
      }),
    user: z
      .string()
      .min(1)
      .max(64)
      .optional()
      .meta({
        title: 'User',
        description: 'Username for the basic auth entry. Defaults to admin',
        onlyWith: { kind: ['htpasswd'] },
      }),
    path: VaultPath.optional().meta({
      title: 'Path in Vault',
      description: 'Vault path for the new keys, if the ExternalSecret already reads from more than one path',
      isAskedLater: true,
      onlyWith: { category: ['infrastructure', 'application'] },
    }),
    database: z
      .string()
      .min(1)
      .max(320)
      .optional()
      .meta({
        title: 'Database',
        description: 'Name of a CloudNativePG Cluster. Creates a database user there with the new password',
        isAskedLater: true,
        onlyWith: { category: ['infrastructure', 'application'] },
      }),
    mount: mountArgument(),
    reason: reasonArgument('Reason to show to the reviewer'),
  }),
  positional: ['target', 'properties'],
  viewFor: (fleet, args, actor) => viewForChange(fleet, { ...args, actor, permission: 'propose' }),
  async handler(routed, args) {
    const {
      target: _typed,
      mount: _mount,
      properties,
      category,
      dns,
      path,
      database,
      reason,
      ...sourceOptions
    } = args;
    const target = targetOfChange(routed, args);
    const request: NewSecretRequest = {
      target,
      category,
      sources: [...valueSources(properties, sourceOptions)],
      dnsNames: dns,
      path,
      database,
      reason,
    };
    const secret = secretToExtend(routed, request);
    const context = secret === undefined ? inMountOfStore(routed, args) : routed;
    try {
      if (secret !== undefined) return await addToExisting(context, request, secret);
      // A bootstrap secret's values are encrypted into the pull request, so they are needed now. Other values are
      // entered after the merge.
      if (category === 'bootstrap' && userProvidedNames(request.sources).length > 0)
        return await askForValues(context, request);
      return { operationCard: await startProposal(context, await planNewSecret(context, request)) };
    } catch (error) {
      if (isKnownError(error, 'path-unclear')) return { card: choosePathCard(error, { ...args, target }) };
      if (category !== 'bootstrap' || !isKnownError(error, 'manifest-exists')) throw error;
      // The bot can't change an existing encrypted file, so the requester edits it.
      const edit = await planEdit(context, { target, properties: propertyNames(request.sources), reason });
      if (edit === undefined) throw error;
      return { operationCard: await startProposal(context, edit) };
    }
  },
});

/** Adds keys to an existing secret. Their values are written after the merge, or now if Git already has the keys. */
async function addToExisting(
  context: CommandContext,
  request: NewSecretRequest,
  secret: SyncedSecret,
): Promise<Answer> {
  const state = await planAddition(context, request, secret);
  const start = state.files.length === 0 ? startApply : startProposal;
  return { operationCard: await start(context, state) };
}
