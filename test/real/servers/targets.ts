/** Lists the real servers that the tests use, with their pinned versions. */

import { certManager, externalSecrets, flux, type Omissions, openBao } from './omissions.ts';

/** A program that a target builds. */
export interface Program {
  readonly name: string;
  /** The main package, as passed to `go build`. `.` means our own main.go, next to the go.mod. */
  readonly package?: string;
  /** The program's version, if it differs from its target's. */
  readonly version?: string;
  /** The environment variable that names a program to use instead of building one. */
  readonly variable: string;
  /** How to check an installed program's version. Without this, a program on the PATH is never used. */
  readonly says?: { readonly args: readonly string[]; readonly version: RegExp };
}

/** A published Go module. Its checksum is pinned, so that a tampered module can't supply a tampered go.sum. */
export interface Module {
  readonly path: string;
  readonly version: string;
  readonly sum: string;
}

/** A real server, built from its published Go module. The folder of the same name holds its go.mod. */
export interface Target {
  readonly name: string;
  readonly version: string;
  /** Pinned conda-forge packages that replace the Go build if micromamba is available. Their versions may differ. */
  readonly conda?: readonly string[];
  /** The target whose go.mod is used, if this target has none of its own. */
  readonly goModOf?: string;
  /** The module whose go.sum covers all of the target's dependencies. Without it, the target has no Go build. */
  readonly module?: Module;
  readonly omits?: Omissions;
  readonly ldflags?: string;
  /** Build tags. */
  readonly tags?: string;
  /** The target needs cgo. Without a C compiler it isn't built, and its tests are skipped with that reason. */
  readonly cgo?: true;
  /** Compiles only the standard library with optimization, because the build takes far longer than the program runs. */
  readonly isUnoptimized?: true;
  readonly programs: readonly Program[];
  /** Files and folders from the module that the programs need at run time, such as CRDs. */
  readonly files: readonly { readonly from: string; readonly to: string }[];
  /** The variable that names a folder to use instead of these files, and instead of our minimal CRDs (see crds.ts). */
  readonly filesVariable?: string;
  /** The duration of a cold build on two cores, shown as an estimate. */
  readonly minutes: number;
  /** `npm run servers` only prepares the target if it is named, because `.ci/run --all` doesn't need it. */
  readonly isOptional?: true;
}

const strip = '-s -w';

const kubernetes: Module = {
  path: 'k8s.io/kubernetes',
  version: 'v1.34.4',
  sum: 'h1:Yy6R4QB8C9kJPp25GFqEvX5XQwY5qzKeqD0Xx6oAcmk=',
};

/** These targets use the same compiler and flags, so that the libraries they share are compiled once. */
const forWholeLoop = {
  ldflags: strip,
  isUnoptimized: true,
  isOptional: true,
} as const;

/** What the smoke tests need. Only External Secrets is compiled, because conda-forge has the other programs. */
export const smokeServers: readonly string[] = [
  'kubernetes',
  'kubectl',
  'helm',
  'hashicorp-vault',
  'external-secrets',
  'gitea',
  'argo-cd',
  'argo-cd-crds',
];

/** The targets that most tests need come first. Short builds come last, so that they run alongside a long one. */
export const targets: readonly Target[] = [
  {
    name: 'kubernetes',
    version: '1.34.4',
    conda: ['kubernetes-server=1.34.3', 'etcd=3.4.16'],
    module: kubernetes,
    ldflags: `${strip} -X k8s.io/component-base/version.gitVersion=v1.34.4`,
    programs: [
      {
        name: 'kube-apiserver',
        package: 'k8s.io/kubernetes/cmd/kube-apiserver',
        variable: 'CHATELAINE_TEST_KUBE_APISERVER',
        says: { args: ['--version'], version: /Kubernetes v1\.34\./ },
      },
      {
        name: 'kube-controller-manager',
        package: 'k8s.io/kubernetes/cmd/kube-controller-manager',
        variable: 'CHATELAINE_TEST_KUBE_CONTROLLER_MANAGER',
        says: { args: ['--version'], version: /Kubernetes v1\.34\./ },
      },
      {
        name: 'etcd',
        version: '3.6.4',
        package: 'go.etcd.io/etcd/server/v3',
        variable: 'CHATELAINE_TEST_ETCD',
        says: { args: ['--version'], version: /etcd Version: 3\.[4-6]\./ },
      },
    ],
    files: [],
    minutes: 5,
  },
  {
    name: 'openbao',
    version: '2.7.3',
    module: {
      path: 'github.com/openbao/openbao/v2',
      version: 'v2.7.3',
      sum: 'h1:ifkQqXDZDBZjGNWW2DLHYFnxGDHYChxyA7V8SHfVKV4=',
    },
    omits: openBao,
    isUnoptimized: true,
    ldflags: `${strip} -X github.com/openbao/openbao/v2/internal/version.fullVersion=2.7.3`,
    programs: [
      {
        name: 'bao',
        package: 'github.com/openbao/openbao/v2',
        variable: 'CHATELAINE_TEST_BAO',
        says: { args: ['version'], version: /OpenBao v2\.7\.3\b/ },
      },
    ],
    files: [],
    minutes: 4,
  },
  {
    name: 'external-secrets',
    version: '0.20.4',
    module: {
      path: 'github.com/external-secrets/external-secrets',
      version: 'v0.20.4',
      sum: 'h1:HhNAjWfFEshhItphr28SGsHzf2bUP7uDAOVLg76uNAg=',
    },
    omits: externalSecrets,
    ldflags: strip,
    programs: [
      {
        name: 'external-secrets',
        package: 'github.com/external-secrets/external-secrets',
        variable: 'CHATELAINE_TEST_EXTERNAL_SECRETS',
      },
    ],
    files: [{ from: 'deploy/crds/bundle.yaml', to: 'crds.yaml' }],
    filesVariable: 'CHATELAINE_TEST_EXTERNAL_SECRETS_FILES',
    minutes: 5,
  },
  {
    name: 'hashicorp-vault',
    version: '1.19.0',
    conda: ['vault=2.0.1'],
    module: {
      path: 'github.com/hashicorp/vault',
      version: 'v1.19.0',
      sum: 'h1:f4rP2nhGGguXl85BL7iWAXfZU41rOh8WTrdDty4Z4xg=',
    },
    ldflags: strip,
    programs: [
      {
        name: 'vault',
        package: 'github.com/hashicorp/vault',
        variable: 'CHATELAINE_TEST_VAULT',
        says: { args: ['version'], version: /Vault v(1\.19|2\.0)\./ },
      },
    ],
    files: [],
    minutes: 8,
  },
  {
    name: 'gitea',
    version: '1.24.6',
    conda: ['gitea=1.25.5'],
    module: {
      path: 'code.gitea.io/gitea',
      version: 'v1.24.6',
      sum: 'h1:BrHATK2cfr/hkJc8cc2W/1lWTVhyCxa1NQMHvEVeLWM=',
    },
    ldflags: `${strip} -X main.Version=1.24.6`,
    tags: 'sqlite sqlite_unlock_notify',
    cgo: true,
    programs: [
      {
        name: 'gitea',
        package: 'code.gitea.io/gitea',
        variable: 'CHATELAINE_TEST_GITEA',
        says: { args: ['--version'], version: /version 1\.2[45]\./ },
      },
    ],
    files: ['templates', 'options', 'public'].map((name) => ({ from: name, to: name })),
    filesVariable: 'CHATELAINE_TEST_GITEA_FILES',
    minutes: 5,
  },
  {
    name: 'flux',
    version: '1.9.6',
    module: {
      path: 'github.com/fluxcd/kustomize-controller',
      version: 'v1.9.6',
      sum: 'h1:XB+G3A0mky0j5uVHZWv4oSlS2RvZBoNIUhstIvY0JKE=',
    },
    omits: flux,
    ldflags: strip,
    programs: [
      {
        name: 'kustomize-controller',
        package: 'github.com/fluxcd/kustomize-controller',
        variable: 'CHATELAINE_TEST_KUSTOMIZE_CONTROLLER',
      },
    ],
    files: [
      { from: 'config/crd/bases/kustomize.toolkit.fluxcd.io_kustomizations.yaml', to: 'kustomizations.yaml' },
    ],
    filesVariable: 'CHATELAINE_TEST_FLUX_FILES',
    minutes: 5,
  },
  {
    name: 'cert-manager',
    version: '1.11.5',
    module: {
      path: 'github.com/cert-manager/cert-manager',
      version: 'v1.11.5',
      sum: 'h1:K2LurvwIE4hIhODQZnkOW6ljYe3lVMAliS/to+gI05o=',
    },
    omits: certManager,
    isUnoptimized: true,
    ldflags: `${strip} -X github.com/cert-manager/cert-manager/pkg/util.AppVersion=v1.11.5`,
    programs: [
      {
        name: 'cert-manager',
        package: 'github.com/cert-manager/cert-manager/cmd/controller',
        variable: 'CHATELAINE_TEST_CERT_MANAGER',
      },
    ],
    files: ['certificaterequests', 'certificates', 'challenges', 'clusterissuers', 'issuers', 'orders'].map(
      (kind) => ({ from: `deploy/crds/crd-${kind}.yaml`, to: `${kind}.yaml` }),
    ),
    filesVariable: 'CHATELAINE_TEST_CERT_MANAGER_FILES',
    minutes: 2,
  },
  {
    name: 'cloudnative-pg',
    version: '1.30.2',
    module: {
      path: 'github.com/cloudnative-pg/cloudnative-pg',
      version: 'v1.30.2',
      sum: 'h1:l/7my8Oz98KxP/lXd0RHSfXLhaQH0avJeKiMIK151iM=',
    },
    isUnoptimized: true,
    ldflags: strip,
    programs: [{ name: 'cloudnative-pg', package: '.', variable: 'CHATELAINE_TEST_CLOUDNATIVE_PG' }],
    files: [{ from: 'config/crd/bases', to: 'crds' }],
    filesVariable: 'CHATELAINE_TEST_CLOUDNATIVE_PG_FILES',
    minutes: 5,
  },
  {
    // Recent releases can't be built from the published module, because it depends on an unpublished one.
    name: 'argo-cd',
    version: '3.4.3',
    conda: ['argocd-cli=3.4.3', 'kustomize=5.8.1', 'redis-server=8.8.0'],
    programs: [
      {
        name: 'argocd',
        variable: 'CHATELAINE_TEST_ARGOCD',
        says: { args: ['version', '--client', '--short'], version: /argocd: v3\.4\./ },
      },
      {
        name: 'kustomize',
        version: '5.8.1',
        variable: 'CHATELAINE_TEST_KUSTOMIZE',
        says: { args: ['version'], version: /v5\./ },
      },
      {
        name: 'redis-server',
        version: '8.8.0',
        variable: 'CHATELAINE_TEST_REDIS_SERVER',
        says: { args: ['--version'], version: /v=[78]\./ },
      },
    ],
    files: [],
    minutes: 0,
  },
  {
    name: 'argo-cd-crds',
    version: '3.4.3',
    module: {
      path: 'github.com/argoproj/argo-cd/v3',
      version: 'v3.4.3',
      sum: 'h1:JiVWV6WfA0SlLhN+9ppMMutKDBEnf283YLmZEQq1ivc=',
    },
    programs: [],
    files: ['application', 'applicationset', 'appproject'].map((kind) => ({
      from: `manifests/crds/${kind}-crd.yaml`,
      to: `${kind}s.yaml`,
    })),
    filesVariable: 'CHATELAINE_TEST_ARGO_CD_FILES',
    minutes: 1,
  },
  {
    name: 'kubectl',
    version: '1.34.4',
    conda: ['kubernetes-client=1.34.3'],
    goModOf: 'kubernetes',
    module: kubernetes,
    ldflags: `${strip} -X k8s.io/component-base/version.gitVersion=v1.34.4`,
    programs: [
      {
        name: 'kubectl',
        package: 'k8s.io/kubernetes/cmd/kubectl',
        variable: 'CHATELAINE_TEST_KUBECTL',
        says: { args: ['version', '--client'], version: /Client Version: v1\.3\d\./ },
      },
    ],
    files: [],
    minutes: 2,
  },
  {
    name: 'sops',
    version: '3.11.0',
    conda: ['go-sops=3.13.1'],
    module: {
      path: 'github.com/getsops/sops/v3',
      version: 'v3.11.0',
      sum: 'h1:HsJhfZDcLMBZSphnTXIcsS9oR5jJgzSivo0j9zf8KVY=',
    },
    ldflags: strip,
    programs: [
      {
        name: 'sops',
        package: 'github.com/getsops/sops/v3/cmd/sops',
        variable: 'CHATELAINE_TEST_SOPS',
        says: { args: ['--disable-version-check', '--version'], version: /sops 3\.1[1-3]\./ },
      },
    ],
    files: [],
    minutes: 1,
  },
  {
    name: 'age',
    version: '1.3.1',
    conda: ['age=1.3.1'],
    module: {
      path: 'filippo.io/age',
      version: 'v1.3.1',
      sum: 'h1:hbzdQOJkuaMEpRCLSN1/C5DX74RPcNCk6oqhKMXmZi0=',
    },
    ldflags: `${strip} -X main.Version=v1.3.1`,
    programs: [
      {
        name: 'age',
        package: 'filippo.io/age/cmd/age',
        variable: 'CHATELAINE_TEST_AGE',
        says: { args: ['--version'], version: /v1\.3\./ },
      },
      {
        name: 'age-keygen',
        package: 'filippo.io/age/cmd/age-keygen',
        variable: 'CHATELAINE_TEST_AGE_KEYGEN',
        says: { args: ['--version'], version: /v1\.3\./ },
      },
    ],
    files: [],
    minutes: 1,
  },
  {
    name: 'helm',
    version: '3.22.1',
    conda: ['kubernetes-helm=4.2.0'],
    module: {
      path: 'helm.sh/helm/v3',
      version: 'v3.22.1',
      sum: 'h1:uo2SouzAxMkKZTNzZ1lLP/c/Bu7xfUJKYDaYMxMHvk8=',
    },
    ldflags: `${strip} -X helm.sh/helm/v3/internal/version.version=v3.22.1 -X helm.sh/helm/v3/pkg/chartutil.k8sVersionMajor=1 -X helm.sh/helm/v3/pkg/chartutil.k8sVersionMinor=34`,
    programs: [
      {
        name: 'helm',
        package: 'helm.sh/helm/v3/cmd/helm',
        variable: 'CHATELAINE_TEST_HELM',
        says: { args: ['version', '--short'], version: /^v(3\.22|4\.2)\./ },
      },
    ],
    files: [],
    filesVariable: 'CHATELAINE_TEST_HELM_FILES',
    minutes: 3,
  },
  {
    name: 'actionlint',
    version: '1.7.12',
    conda: ['actionlint=1.7.12'],
    module: {
      path: 'github.com/rhysd/actionlint',
      version: 'v1.7.12',
      sum: 'h1:vQ4GeJN86C0QH+gTUQcs8McmK62OLT3kmakPMtEWYnY=',
    },
    ldflags: `${strip} -X github.com/rhysd/actionlint.version=1.7.12`,
    programs: [
      {
        name: 'actionlint',
        package: 'github.com/rhysd/actionlint/cmd/actionlint',
        variable: 'CHATELAINE_TEST_ACTIONLINT',
        says: { args: ['-version'], version: /^1\.7\./ },
      },
    ],
    files: [],
    minutes: 1,
  },
  {
    name: 'garage',
    version: '2.2.0',
    conda: ['garage=2.2.0'],
    programs: [{ name: 'garage', variable: 'CHATELAINE_TEST_GARAGE' }],
    files: [],
    minutes: 0,
  },
  {
    name: 'seaweedfs',
    version: '4.18',
    conda: ['seaweedfs=4.18'],
    programs: [{ name: 'weed', variable: 'CHATELAINE_TEST_WEED' }],
    files: [],
    minutes: 0,
  },
  {
    name: 'rabbitmq',
    version: '4.2.5',
    conda: ['rabbitmq-server=4.2.5'],
    programs: [{ name: 'rabbitmq-server', variable: 'CHATELAINE_TEST_RABBITMQ_SERVER' }],
    files: [],
    minutes: 0,
  },
  {
    name: 'valkey',
    version: '9.1.0',
    conda: ['valkey-server=9.1.0'],
    programs: [{ name: 'valkey-server', variable: 'CHATELAINE_TEST_VALKEY_SERVER' }],
    files: [],
    minutes: 0,
  },
  {
    name: 'minio',
    version: '2025.01.20',
    conda: ['minio-server=2025.01.20.14.49.07', 'minio-client=2025.08.13.08.35.41'],
    programs: [
      { name: 'minio', variable: 'CHATELAINE_TEST_MINIO' },
      { name: 'mc', version: '2025.08.13', variable: 'CHATELAINE_TEST_MC' },
    ],
    files: [],
    minutes: 0,
  },
  {
    name: 'coredns',
    version: '1.8.4',
    conda: ['coredns=1.8.4'],
    programs: [{ name: 'coredns', variable: 'CHATELAINE_TEST_COREDNS' }],
    files: [],
    minutes: 0,
    isOptional: true,
  },
  {
    name: 'network-policies',
    version: '2.1.0',
    module: {
      path: 'github.com/cloudnativelabs/kube-router/v2',
      version: 'v2.1.0',
      sum: 'h1:xWsptKtmZ44L+NjwFKoFAFlVdxCz8fka9A/eYJe95Ok=',
    },
    ldflags: strip,
    programs: [{ name: 'network-policies', variable: 'CHATELAINE_TEST_NETWORK_POLICIES' }],
    files: [],
    minutes: 1,
    isOptional: true,
  },
  {
    ...forWholeLoop,
    name: 'helm-controller',
    version: '1.7.3',
    module: {
      path: 'github.com/fluxcd/helm-controller',
      version: 'v1.7.3',
      sum: 'h1:lx3PgLabewFetS3j37GSX6pIb1GI4QZtG5Pg5Tg3XRo=',
    },
    programs: [
      {
        name: 'helm-controller',
        package: 'github.com/fluxcd/helm-controller',
        variable: 'CHATELAINE_TEST_HELM_CONTROLLER',
      },
    ],
    files: [{ from: 'config/crd/bases', to: 'crds' }],
    minutes: 4,
  },
  {
    ...forWholeLoop,
    name: 'source-controller',
    version: '1.10.3',
    module: {
      path: 'github.com/fluxcd/source-controller',
      version: 'v1.10.3',
      sum: 'h1:xXG+oQZ26rhviClH+F3mNl6LZJn4o7ly8vNpsjCNNUQ=',
    },
    programs: [
      {
        name: 'source-controller',
        package: 'github.com/fluxcd/source-controller',
        variable: 'CHATELAINE_TEST_SOURCE_CONTROLLER',
      },
    ],
    files: [{ from: 'config/crd/bases', to: 'crds' }],
    minutes: 4,
  },
  {
    ...forWholeLoop,
    name: 'reloader',
    version: '1.4.25',
    module: {
      path: 'github.com/stakater/Reloader',
      version: 'v1.4.25',
      sum: 'h1:hcJm67+IpSUribrmaVLqbuyEFswbZOwBR39SXzpFmk0=',
    },
    programs: [
      { name: 'reloader', package: 'github.com/stakater/Reloader', variable: 'CHATELAINE_TEST_RELOADER' },
    ],
    files: [],
    minutes: 1,
  },
];
