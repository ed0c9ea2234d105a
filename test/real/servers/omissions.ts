/**
 * Lists the plug-ins that the Go builds leave out. No test uses them, and their cloud SDKs take longer to compile than
 * the servers do. Code is only deleted, so whatever a test runs is upstream's own.
 */

/** For each Go module and file, the text to delete. */
export type Omissions = Readonly<Record<string, Readonly<Record<string, readonly RegExp[]>>>>;

const linesWith = ({ source }: RegExp): RegExp => new RegExp(`^.*(?:${source}).*\n`, 'gm');

const wholeFile = /^import[^]*/gm;

/** Keeps the providers for Vault and Kubernetes, and the generators for passwords and Vault's dynamic secrets. */
export const externalSecrets: Omissions = {
  'github.com/external-secrets/external-secrets': {
    'pkg/provider/register/register.go': [linesWith(/_ ".*\/provider\/(?!vault"|kubernetes")/)],
    'pkg/generator/register/register.go': [linesWith(/_ ".*\/generator\/(?!password"|vault")/)],
  },
};

/**
 * Drops the discovery of Raft peers in clouds, two database plug-ins, and the engine that issues Kubernetes tokens.
 * Transit's restore endpoint and one flag of `auth tune` need newer `sdk` and `api` modules than are published.
 */
export const openBao: Omissions = {
  'github.com/hashicorp/go-discover': {
    'discover.go': [linesWith(/go-discover\/provider\/|&\w+\.Provider\{\},/)],
  },
  'github.com/openbao/openbao/v2': {
    'internal/vault/raft.go': [linesWith(/discoverk8s/)],
    'internal/helper/builtinplugins/registry.go': [linesWith(/logicalKube|dbCass|dbInflux/)],
    'internal/builtin/logical/transit/backend.go': [linesWith(/b\.pathRestore\(\)/)],
    'internal/builtin/logical/transit/path_restore.go': [wholeFile],
    'internal/command/auth_tune.go': [linesWith(/mountConfigInput\.CaseSensitiveAlias/)],
  },
};

/** Drops the buckets of `sops publish`, a command that Flux never runs. */
export const flux: Omissions = {
  'github.com/getsops/sops/v3': {
    'config/config.go': [linesWith(/publish\.New(?:S3|GCS)Destination/)],
    'publish/gcs.go': [wholeFile],
    'publish/s3.go': [wholeFile],
  },
};

/** Drops ACME's challenges with their DNS providers, and the issuers for Vault and Venafi. */
export const certManager: Omissions = {
  'github.com/cert-manager/cert-manager': {
    'cmd/controller/app/start.go': [linesWith(/\/(?:acmechallenges|vault|venafi)"/)],
    'cmd/controller/app/options/options.go': [linesWith(/(?:challenges|vault|venafi)controller/)],
  },
};
