/** Describes how to test a command that the bot suggests. */
export interface CommandCase {
  /** The values for each `${}`. There are several sets if the command is shown for several objects. */
  readonly fill?: readonly (readonly string[])[];
  /** The values for the upper-case placeholders. */
  readonly instead?: Readonly<Record<string, string>>;
  /** The input for the command's prompts in a terminal. */
  readonly typed?: readonly string[];
  /** The expected error in a cluster without nodes. It shows that the server accepted the command. */
  readonly fails?: RegExp;
  /** The test that runs the command exactly as the message shows it. */
  readonly runBy?: string;
}

const rehearsal = 'test/real/rehearsal-layouts.test.ts';

const tutorial = 'test/real/pods/tutorial/tutorial.test.ts';

const noNode = /does not have a host assigned/;

/*
 * Every command that the bot suggests, as written in the source, with `${}` for interpolated values. They run
 * in this order, because some depend on earlier ones. The test sets variables such as `$RAFT_0`.
 */
export const commandCases: Readonly<Record<string, CommandCase>> = {
  'kubectl get namespaces': {},
  'kubectl get mutatingwebhookconfigurations': {},
  'helm get manifest chatelaine -n ${} | kubectl apply --server-side --force-conflicts --field-manager=helm -f -':
    { fill: [['chatelaine']] },
  'helm upgrade --install chatelaine CHART --namespace ${} --create-namespace --values ${}': {
    runBy: rehearsal,
  },
  'helm install ${} ${} --version ${} ${}': {
    fill: [['trial', 'manifests/chart', '0.1.0', '--namespace trial --create-namespace --dry-run=client']],
  },
  'helm install ${} ${}/${} ${}': { runBy: rehearsal },
  "git clone '${}' ${} && git -C ${} checkout ${}": { runBy: rehearsal },
  'git rev-parse HEAD': { runBy: rehearsal },
  'kubectl apply -f ${}': { fill: [['manifests/flux/namespace.yaml']] },
  'kubectl create secret generic -n ${} ${}': { runBy: tutorial },
  'kubectl exec -i -n ${} svc/${} --': { runBy: tutorial },
  'kubectl exec -n ${} deploy/${} -- /nodejs/bin/node /app/chatelaine.js': { runBy: tutorial },
  'kubectl delete secret ${} -n ${}': { runBy: rehearsal },
  'bao auth enable -path=${} kubernetes': { fill: [['second']] },
  // The test's Vault doesn't run in a pod, so it must not look for a ServiceAccount's files.
  'bao write ${} kubernetes_host=${}': {
    fill: [
      [
        'auth/second/config',
        'https://127.0.0.1:6443 disable_local_ca_jwt=true kubernetes_ca_cert=@$HOME/api-server.crt',
      ],
    ],
  },
  'bao write ${} ${} disable_local_ca_jwt=true': { runBy: rehearsal },
  'helm upgrade --install ${} CHART --kube-context ${} --namespace ${} --create-namespace --set remoteCluster.enabled=true':
    { runBy: 'test/real/remote-cluster.test.ts' },
  "kubectl --context ${} get secret ${}-token -n ${} -o go-template='${}' | kubectl --context ${} apply --server-side -n ${} -f -":
    { runBy: 'test/real/remote-cluster.test.ts' },
  'kubectl get rolebindings -n ${} -o wide': { fill: [['chatelaine']] },
  'kubectl get clusterrolebindings,rolebindings -A -o wide | grep chatelaine': {},
  'kubectl describe quota -n ${}': { fill: [['vault-snapshots']] },
  'kubectl create job -n ${} --from=cronjob/${} login-test-$(date +%s)': {
    fill: [['vault-snapshots', 'vault-snapshots']],
  },
  'kubectl describe jobs -n ${}': { fill: [['vault-snapshots']] },
  'kubectl logs -n ${} job/${}': { fill: [['default', 'asked']] },
  'kubectl exec -n chatelaine deploy/chatelaine -- /nodejs/bin/node /app/chatelaine.js doctor': {
    fails: noNode,
  },
  'kubectl logs -n ${} ${}': { fill: [['default', 'asked']] },
  'kubectl logs -n ${} ${} --tail=50': { fill: [['default', 'asked']] },
  'kubectl logs ${} --tail=50': { fill: [['deployment/chatelaine -n chatelaine']] },
  'kubectl describe ${}': { fill: [['deployment/chatelaine -n chatelaine'], ['clustersecretstore vault']] },
  'kubectl scale ${} --replicas=${}': { runBy: 'test/real/outages.test.ts' },
  'kubectl describe pod -n ${} ${}': { fill: [['default', 'asked']] },
  'kubectl delete ${} -n ${} ${} --ignore-not-found': { fill: [['externalsecret', 'default', 'gone']] },
  'kubectl delete pod -n ${} ${}': { fill: [['default', 'asked']] },
  'kubectl get pvc -n ${}': { fill: [['chatelaine']] },
  'kubectl exec -n ${} ${} -- bao status': { fill: [['chatelaine', 'deploy/chatelaine']], fails: noNode },
  'kubectl exec -n ${} -it ${} -- bao operator init': {
    fill: [['chatelaine', 'deploy/chatelaine']],
    fails: noNode,
  },
  'kubectl exec -n ${} -it ${} -- bao operator raft join ${}': {
    fill: [['chatelaine', 'deploy/chatelaine', 'http://vault-0.vault-internal:8200']],
    fails: noNode,
  },
  'kubectl exec -n ${} -it ${} -- bao operator unseal': {
    fill: [['chatelaine', 'deploy/chatelaine']],
    fails: noNode,
  },
  'kubectl patch ${} ${} ${} --type merge -p \'{"spec":{"suspend":false}}\'': {
    fill: [
      ['cronjob', 'vault-snapshots', '-n vault-snapshots'],
      ['kustomization', 'apps', '-n flux-system'],
      ['gitrepository', 'apps', '-n flux-system'],
    ],
  },
  'kubectl get kustomizations,gitrepositories -A': {},
  'kubectl get --raw /readyz': {},
  'kubectl -n ${} rollout restart ${}/${}': { fill: [['chatelaine', 'deployment', 'chatelaine']] },
  'kubectl annotate helmrelease ${} ${} --overwrite reconcile.fluxcd.io/requestedAt="$(date +%s)"': {
    fill: [['app', '-n default']],
  },
  'kubectl describe certificates,certificaterequests ${}': { fill: [['-n default']] },
  'kubectl describe clusterissuers,issuers -A': {},
  'kubectl describe externalsecret -n ${} ${}': { fill: [['default', 'app']] },
  'kubectl describe ${} -n ${} ${}': { fill: [['kustomization', 'flux-system', 'apps']] },
  'kubectl describe kustomization -n ${} ${}': { fill: [['flux-system', 'apps']] },
  'kubectl get events -A --field-selector involvedObject.kind=ExternalSecret': {},

  "bao policy write ${} - <<'END'\n${}\nEND": {
    fill: [['chatelaine', 'path "kv/data/*" {\n  capabilities = ["create", "patch"]\n}']],
  },
  'bao write auth/${}/role/${} ${}': {
    fill: [
      [
        'kubernetes',
        'chatelaine',
        'bound_service_account_names=chatelaine bound_service_account_namespaces=chatelaine audience=vault',
      ],
    ],
  },
  'bao write sys/config/auditing/request-headers/${} hmac=false': { fill: [['X-Chatelaine-Actor']] },
  'bao policy write chatelaine manifests/vault/chatelaine.hcl': {},
  'bao policy read chatelaine': {},
  'bao write auth/kubernetes/role/chatelaine token_policies=chatelaine token_no_default_policy=true': {},
  'bao list auth/${}/role': { fill: [['kubernetes']] },
  'bao read auth/${}/role/NAME': { fill: [['kubernetes']], instead: { NAME: 'chatelaine' } },
  'bao read auth/${}/role/${}': { fill: [['kubernetes', 'external-secrets']] },
  'bao write auth/${}/role/${} token_ttl=${}h': { fill: [['kubernetes', 'external-secrets', '2']] },
  'bao write ${} username=${} rotation_period=8760h': { runBy: 'test/real/databases.test.ts' },
  'bao delete ${}': { runBy: 'test/real/databases.test.ts' },
  'bao lease revoke -sync -prefix ${}': { runBy: 'test/real/databases.test.ts' },
  'bao write ${}/token-ttl token_ttl=${} && bao write ${}/custom-secret-id secret_id=${}': {
    runBy: 'test/real/lease.test.ts',
  },
  'token=$(bao write -field=token ${}/login secret_id=${} role_id=$(bao read -field=role_id ${}/role/${}/role-id)) && export BAO_TOKEN=$token && bao read ${}/creds/${}':
    { runBy: 'test/real/lease.test.ts' },
  'bao lease revoke auth/lease/${}/login/${}': { runBy: 'test/real/lease.test.ts' },
  'bao token revoke -self': { runBy: 'test/real/lease.test.ts' },
  'bao read sys/config/auditing/request-headers': {},
  'bao audit list': {},
  'bao read ${}/config': { fill: [['kv']] },
  'bao read ${}': { fill: [['kv/config']] },
  'bao write ${}/config max_versions=500': { fill: [['kv']] },
  'bao kv metadata patch -max-versions=500 ${}': { fill: [['kv/media/app']] },
  'bao kv metadata patch -max-versions=${} ${}': { fill: [['500', 'kv/media/app']] },
  'bao kv metadata patch -custom-metadata=${}=${} ${}': { fill: [['active', 'a', 'kv/media/app']] },
  'bao kv get -mount=${} ${}': { fill: [['kv', 'media/app']] },
  'bao kv delete -versions=${} ${}': { runBy: 'test/real/shared-cluster/unread-paths.test.ts' },
  'bao kv undelete -versions=${} ${}': { fill: [['1', 'kv/media/app']] },
  'bao kv get -mount=${} -field=${} ${}': { fill: [['kv', 'key', 'media/app']] },
  'bao kv rollback -mount=${} -version=${} ${}': { fill: [['kv', '1', 'media/app']] },
  'bao kv metadata delete -mount=${} ${}': { fill: [['kv', 'media/app']] },

  'bao operator init -address=${}': { fill: [['$RAFT_0']] },
  'bao operator unseal -address=${}': { fill: [['$RAFT_0']], typed: ['$SHARE_0', '$SHARE_1', '$SHARE_2'] },
  'bao operator unseal': { typed: ['$SHARE_0'] },
  'bao status': {},
  'bao operator raft join -address=${} ${}': { fill: [['$RAFT_1', '$RAFT_0']] },
  'bao operator rotate-keys -init -key-shares=5 -key-threshold=3': {},
  'bao operator rotate-keys': { typed: ['$SHARE_0'] },
  'vault operator rekey': { runBy: 'test/real/vault-releases.test.ts' },

  'openssl rand -hex 32': {},
  'sops rotate -i ${}': { fill: [['secret.sops.yaml']] },
  'git log --follow -- ${}': { fill: [['README.md']] },
  'git grep -lF ${}': { fill: [['creation_rules']] },
  'git fetch origin ${} && git diff --exit-code --stat ${} FETCH_HEAD:${}': {
    runBy: 'test/real/sops-by-hand.test.ts',
  },
  '${} && git cat-file blob ${} | sops decrypt --filename-override ${} | kubectl apply --server-side -f -': {
    runBy: 'test/real/sops-by-hand.test.ts',
  },
  // talhelper isn't among the real programs: it prints YAML.
  'talhelper gensecret | sops encrypt --filename-override ${} /dev/stdin > ${}': {
    fill: [['talos.sops.yaml', 'talos.sops.yaml']],
    instead: { 'talhelper gensecret': "echo 'data: {token: x}'" },
  },
  'git fetch origin && git switch -c ${} origin/${}': { runBy: 'test/real/changed-secret.test.ts' },
  'sops set --value-stdin ${} \'["${}"]["${}"]\'': { runBy: 'test/real/sops-edit.test.ts' },
  'sops edit ${}': { runBy: 'test/real/changed-secret.test.ts' },
  "git commit -m '${}' ${} && git push -u origin ${}": { runBy: 'test/real/changed-secret.test.ts' },
};
