/** The `gitops` section of the configuration. */

import { z } from 'zod';
import { ResourceName } from '../../../core/names/names.ts';
import { defaultSecretPath, PathTemplate, SecretPathTemplate } from '../../../core/names/path-templates.ts';

const appFile = (file: string): PathTemplate =>
  `kubernetes/apps/{namespace}/{app}/app/${file}` as PathTemplate;

const ObjectName = ResourceName.meta({ description: 'Name of the object in the cluster' });

export const Gitops = z
  .strictObject({
    paths: z
      .strictObject({
        bootstrap: PathTemplate.default(appFile('secret.sops.yaml')).meta({
          description:
            'File path for bootstrap secrets, which are stored in Git as SOPS-encrypted Secrets. The path must match a creation rule in `.sops.yaml`.',
        }),
        infrastructure: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description:
            'File path for ExternalSecrets in the `infrastructure` category, which is for platform services such as databases',
        }),
        application: PathTemplate.default(appFile('externalsecret.yaml')).meta({
          description:
            'File path for ExternalSecrets in the `application` category, which is the default for new secrets',
        }),
        certificate: PathTemplate.default(appFile('certificate.yaml')).meta({
          description: 'File path for cert-manager Certificates',
        }),
      })
      .prefault({})
      .meta({
        description:
          'Path templates for new manifests, relative to the repository root. There is one template for each category that you can choose with `/secret new --category`. `{namespace}` and `{app}` are replaced with the secret’s namespace and name.',
      }),
    secretPath: SecretPathTemplate.optional().meta({
      description: `Path template for new secrets in Vault, relative to the mount. If it isn’t set, a new path follows those of similar secrets, or \`${defaultSecretPath}\` if there are none.`,
    }),
    store: z
      .strictObject({
        kind: z.enum(['ClusterSecretStore', 'SecretStore']).optional().meta({
          description: 'Kind of the secret store. If only `name` is set, it is `ClusterSecretStore`',
        }),
        name: ResourceName.optional().meta({
          description: 'Name of the secret store. If only `kind` is set, it is `vault`',
        }),
      })
      .optional()
      .meta({
        description:
          'Secret store for new ExternalSecrets. If it isn’t set and several stores could be used, a new secret follows those of its app. Without such evidence, the ClusterSecretStore `vault` is preferred',
      }),
    key: z.enum(['mount/data/path', 'mount/path', 'path']).default('mount/data/path').meta({
      description:
        'Format of `remoteRef.key` in new ExternalSecrets. The bot normally copies the format from nearby manifests in the repository, and only uses this setting as a fallback.',
    }),
    read: z.enum(['data', 'extract']).default('data').meta({
      description:
        'How new ExternalSecrets read from Vault. With `data`, the ExternalSecret has one `data` entry for each key. With `extract`, it reads the whole Vault path and uses a template to select the keys.',
    }),
    refreshInterval: z
      .string()
      .regex(/^(?:[0-9]+(?:h|m|s))+$/, 'must be a duration in hours, minutes or seconds, such as 1h or 30m')
      .default('1h')
      .meta({ description: 'Refresh interval of new ExternalSecrets' }),
    issuer: z
      .strictObject({
        kind: z
          .enum(['ClusterIssuer', 'Issuer'])
          .default('ClusterIssuer')
          .meta({ description: 'Kind of the cert-manager resource' }),
        name: ObjectName,
      })
      .optional()
      .meta({ description: 'Default cert-manager Issuer or ClusterIssuer for new Certificates' }),
  })
  .prefault({})
  .meta({ description: 'Settings for the manifests that the bot generates' });

export type Gitops = z.infer<typeof Gitops>;

const { paths, store, key, read, refreshInterval, issuer } = Gitops.unwrap().shape;

/**
 * Makes a `gitops` field optional and removes its default, for use in a cluster's overrides. Otherwise the default
 * would override the value from the top-level `gitops` whenever a cluster omits the field.
 */
function override<Value extends z.ZodType>(field: z.ZodDefault<Value>): z.ZodOptional<Value> {
  return field.unwrap().optional().meta({ description: field.description });
}

const pathFields = paths.unwrap().shape;

export const GitopsOverrides = z.strictObject({
  paths: z
    .strictObject({
      bootstrap: override(pathFields.bootstrap),
      infrastructure: override(pathFields.infrastructure),
      application: override(pathFields.application),
      certificate: override(pathFields.certificate),
    })
    .optional()
    .meta({
      description:
        'Path templates for this cluster’s new manifests, with one template for each category that you can choose with `/secret new --category`',
    }),
  secretPath: SecretPathTemplate.optional().meta({
    description: 'Path template for this cluster’s new secrets in Vault',
  }),
  store: z
    .strictObject({
      kind: store.unwrap().shape.kind.meta({ description: 'Kind of the secret store' }),
      name: ObjectName.optional().meta({ description: ObjectName.description }),
    })
    .optional()
    .meta({ description: 'Secret store for this cluster’s new ExternalSecrets' }),
  key: override(key),
  read: override(read),
  refreshInterval: override(refreshInterval),
  issuer,
});
