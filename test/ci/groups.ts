/**
 * Says which slow tests a changed file calls for. `.ci/run` leaves out the tests that are listed here, and runs all
 * others. `.ci/run --since` adds every group whose `changes` match a changed file.
 */

/** Both lists are globs. `changes` start at the repository's root. `tests` start at test/, and omit `.test.ts`. */
export interface Group {
  readonly changes: readonly string[];
  readonly tests: readonly string[];
}

export const groups: Readonly<Record<string, Group>> = {
  pods: {
    changes: [
      'src/{worker,adapters/{jobs,worker,workloads}}/**',
      'src/changes/{delivery,issuers,login-checks,verdict}/**',
      'src/{features/first-values,workflows/rollback}/**',
      'src/{worker,engine/{run-watch,worker-job}}.ts',
      '{manifests/chart,playground/kubernetes/pods,test/real/servers/pods}/**',
      'Dockerfile',
    ],
    tests: ['real/pods/*', 'real/argo-rollouts', 'unit/adapters/workloads/**'],
  },
  kubernetes: {
    changes: [
      'src/adapters/{account,admission,cert-manager,cluster,external-secrets,other-holders,workloads}/**',
      'src/adapters/clients/kubernetes/**',
      'src/features/certificates/**',
      '{manifests/external-secrets,playground/kubernetes}/**',
    ],
    tests: [
      'real/{annotations-only,contracts,differential,helm-templates,homelabs,kubernetes-contract,shared-cluster/all}',
      'scenarios/contract/{cert-manager,cluster,external-secrets,kubernetes}/*',
      'scenarios/playground/{external-secrets-differential,kubernetes/*}',
      'unit/adapters/{admission,clients/kubernetes,cluster,external-secrets,other-holders}/**',
    ],
  },
  vault: {
    changes: [
      '{src/adapters/{clients/vault,vault},manifests/vault,playground/vault}/**',
      'docs/runbooks/sealed-vault.md',
    ],
    tests: [
      'real/{auto-unseal,contracts,leader-change,raft,stolen-vault-token,vault-*}',
      'scenarios/{contract,playground}/vault/*',
      'unit/adapters/clients/vault/**',
    ],
  },
  connections: {
    changes: [
      'src/adapters/clients/{*.ts,vault/**}',
      'src/app/{connect,own-login,write}/**',
      'src/app/with-vault-cli.ts',
      'docs/own-login.md',
    ],
    tests: ['real/{remote-cluster,shared-cluster/all}', 'unit/adapters/clients/proxy', 'unit/app/connect/**'],
  },
  writes: {
    changes: [
      'src/{app/write,changes/{entry,leaks,operations,write}}/**',
      'src/{features/{first-values,unread-paths},workflows/{new-values,rotation}}/**',
      'src/{core/{sanitize,secret-value}.ts,interfaces/web/**}',
    ],
    tests: ['real/{canary,shared-cluster/all,shown-commands}'],
  },
  model: {
    changes: [
      'src/keys/{leaks,metadata,records,state}/**',
      'src/changes/{leaks,login-checks,operations,write}/**',
      'src/{features/{alerts,overview/reminder},workflows/{health,lost-data,rollback,rotation,todo}}/**',
      'test/scenarios/model/**/*.ts',
    ],
    tests: ['scenarios/model/*'],
  },
  journals: {
    changes: ['src/{core/async,engine}/**', 'src/{app/watchers/*,features/tasks}.ts', 'test/load/storm/*.ts'],
    tests: ['load/storm/*', 'real/{leader-change,shared-cluster/all}'],
  },
  stalls: {
    changes: [
      'src/{core/async,engine,workflows/{freeze,gate,lost-data,rollback}}/**',
      'src/changes/{delivery,entry,operations,verdict,write}/**',
      'src/{adapters/clients/kubernetes/**,interfaces/slack/{receive/**,run-command.ts}}',
    ],
    tests: ['scenarios/slow/stalls'],
  },
  alerts: {
    changes: [
      'src/{adapters/vault,features/alerts,interfaces/alertmanager,workflows/{health,lost-data}}/**',
      '{src/adapters/clients/alertmanager.ts,manifests/alertmanager/*}',
      'commands/vault/{status,unseal}/**',
      'docs/runbooks/lost-{node,quorum}.md',
      'test/unit/features/alerts/seal/goldens/*',
    ],
    tests: [
      'real/{alertmanager,auto-unseal,outages,restart-loop,seals,vault-repairs}',
      'unit/features/alerts/{alerts,flaps,{link,resync,seal}/*}',
    ],
  },
  recovery: {
    changes: [
      'src/{adapters/snapshots,changes/lost,features/snapshots,features/alerts/{data,snapshot}}/**',
      'src/workflows/{health/confirmation*,lost-data/**}',
      'manifests/{longhorn,vault}/**',
      'docs/runbooks/restore.md',
    ],
    tests: ['real/restore*', 'real/servers/take-snapshot'],
  },
  'pull requests': {
    changes: [
      'src/{features/{migrate,pull-requests},repository,workflows/{new-values,proposals}}/**',
      'commands/secret/{adopt.ts,{new,remove}/**}',
      'test/unit/features/pull-requests/**/goldens/*',
    ],
    tests: [
      'real/{argo-cd,changed-secret,crash-propose*,gitops,new-secret,round-trip}',
      'unit/{features/{migrate,pull-requests},repository,workflows/proposals}/**',
    ],
  },
  git: {
    changes: ['{src/adapters/clients/{git,sops},playground/git-host}/**'],
    tests: [
      'real/{branch-protection,forge*,gitops,new-secret,sops*}',
      'scenarios/{contract/forge,playground/git-host}/*',
      'unit/adapters/clients/{git,sops}/**',
    ],
  },
  'bootstrap secrets': {
    changes: [
      'src/{core/formats/sops,features/{bootstrap-secrets,pull-requests/encrypted},workflows/bootstrap}/**',
      'docs/runbooks/age-key.md',
      'src/features/pull-requests/edit-cards.ts',
    ],
    tests: ['real/{age-key-runbook,changed-secret,sops*}'],
  },
  deployers: {
    changes: ['{src/adapters/{argo-cd,deployers,flux},playground/kubernetes/{argo-cd,flux}}/**'],
    tests: [
      'real/{argo-cd*,contracts,flux,gitops}',
      'scenarios/contract/{argo-cd,flux}/*',
      'unit/adapters/{argo-cd,flux}/**',
    ],
  },
  init: {
    changes: [
      'src/{adapters/topology,features/init,repository,setup}/**',
      'manifests/{flux,slack,vault}/**',
      'docs/install.md',
    ],
    tests: ['real/{rehearsal*,vault-scripts,wrapper-chart}', 'unit/features/init/**'],
  },
  chart: {
    changes: [
      '{manifests,src/setup/config}/**',
      'src/adapters/{admission/**,*/permissions.ts}',
      'docs/{alerts,git-host,interfaces,login-checks,permissions,recipes,snapshots,upgrading,worker}.md',
    ],
    tests: ['real/{annotations-only,chart*,reinstall,release,vault-rights}'],
  },
  doctor: {
    changes: [
      'src/**/{doctor/**,*doctor.ts}',
      'src/adapters/account/**',
      'commands/vault/{doctor,readiness}/**',
    ],
    tests: ['real/{doctor,shown-commands}', 'unit/{app/doctor/**,interfaces/terminal/run-doctor}'],
  },
  databases: {
    changes: [
      'src/{adapters/databases,features/access,workflows/rotation/kinds}/**',
      'commands/secret/lease.ts',
      'docs/access.md',
    ],
    tests: ['real/{databases,lease}', 'unit/adapters/databases/**'],
  },
  worker: {
    changes: ['src/{worker.ts,{adapters/{jobs,worker},core/presets,worker}/**}', 'manifests/issuers/**'],
    tests: ['real/{minio-example,worker-*}', 'unit/{adapters/worker,worker}/**'],
  },
  clusters: {
    changes: [
      '{src/adapters/fleet,playground/clusters}/**',
      'src/{adapters/cluster/remote,app/connect/{fleet,views}}.ts',
    ],
    tests: ['real/{clusters,remote-cluster,vault-namespaces}', 'scenarios/playground/clusters'],
  },
  playground: {
    changes: ['playground/**', 'src/interfaces/{slack,web}/**', 'src/core/cards/**'],
    tests: [
      'real/playground',
      'scenarios/e2e/{argo-cd,clusters,forms,inventory,leak,page,playground,three-jobs}',
      'scenarios/playground/{*,slack/*}',
    ],
  },
  cli: {
    changes: [
      'src/{app/{connect,own-login,read-only,run,try},interfaces/terminal}/**',
      'src/{main,process}.ts',
      'README.md',
    ],
    tests: [
      'scenarios/e2e/first-use',
      'unit/app/read-only',
      'unit/interfaces/terminal/{completion,mcp/*,run-doctor}',
    ],
  },
  package: {
    changes: [
      '{.github,scripts}/**/*.{js,ts,yaml}',
      'src/{launcher,main,process,version,write,app/run/*,interfaces/terminal/packaged-files}.ts',
      '{.dockerignore,Dockerfile,README.md}',
    ],
    tests: ['package/!(without-features)', 'package/bundle/*', 'real/release', 'unit/scripts/image'],
  },
  features: {
    changes: ['src/{app/features,features/{,*/}feature}.ts'],
    tests: ['package/without-features'],
  },
};

/** These files call for no slow group, unless one lists them. Any file that this table doesn't match calls for all. */
export const needNoGroup: readonly string[] = [
  '{commands,docs,src/{changes,core,interfaces,keys}}/**',
  'src/{features/overview,workflows/{freeze,gate,review}}/**',
  'src/app/{{metrics,watchers}/**,{complete,value-file}.ts}',
  '**/*.md',
  '{.gitignore,.oxlintrc.json,LICENSE,biome.json,knip.json}',
  'test/{scenarios/compat/**,support/file-times.json,unit/**/goldens/*,unit/interfaces/terminal/*.txt}',
  // No stage runs these.
  'test/{load/bench,package/image,real/{pods/tutorial,reference}}/**',
  'test/scenarios/homelabs/main.ts',
];
