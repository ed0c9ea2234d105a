#!/bin/sh
# Recovers the values that only Kubernetes Secrets still have, after Vault has lost data. See docs/runbooks/restore.md.
#
#   save     copies each ExternalSecret's Secret to NAME-before-restore, in the same namespace
#   compare  lists the keys whose saved value isn't in Vault
#   write    writes those keys to Vault, as a new version. Exits with 1 if you have to check any yourself.
#   sync     forces a sync of each ExternalSecret, unless it never refreshes, or a sync could replace a generated value
#   verify   exits with 1 unless each of those has synced since `save`, and every Secret still has its saved values
#
# It needs kubectl and jq. For `compare` and `write`, set VAULT_ADDR, and log in as an admin. Optional:
#   CLI        bao (default) or vault
#   STORE_URL  the `server` of this Vault's stores, if your stores have several
#   LOST_AT    when Vault last had all its data, such as 2030-01-31T02:14:00Z (default: from the bot's Lease in this cluster)
#   PREFER     vault, if the Secrets have first values from a rebuilt cluster, or secrets, if they came from this Vault.
#              Without it, `write` skips each path for which it can't tell.
# A Secret that synced after LOST_AT, and before `save`, may have old or leaked values. Its copy is never written, and
# never counts as a match.
# Values only pass through pipes and shell variables. They are never printed, saved to disk or passed to a program as
# arguments.
set -eu
cli=${CLI:-bao}
case ${1:-} in save | compare | write | sync | verify) ;; *)
  echo 'Usage: recover-values.sh save|compare|write|sync|verify' >&2
  exit 2
  ;;
esac

# Takes JSON, and jq's arguments. An error from jq could quote a value, so it is hidden.
query() {
  input=$1
  shift
  printf '%s\n' "$input" | jq -rc "$@" 2>/dev/null || { echo 'jq failed. Install version 1.6 or later.' >&2; exit 1; }
}

case ${LOST_AT:-0000-00-00T00:00:00Z} in [0-9][0-9][0-9][0-9]-??-??T??:??:??*Z) ;; *)
  echo 'LOST_AT must be a time in UTC, such as 2030-01-31T02:14:00Z.' >&2
  exit 2
  ;;
esac
case ${PREFER:-} in '' | vault | secrets) ;; *)
  echo 'PREFER must be vault or secrets.' >&2
  exit 2
  ;;
esac
leases=$(kubectl get leases --all-namespaces -l chatelaine.dev/role=incident-data -o json 2>/dev/null) || leases='{}'
records=$(query "$leases" '[.items[]?.metadata.annotations["chatelaine.dev/record"] // empty | fromjson?]')
losses=$(query "$records" 'if (env.LOST_AT // "") != "" then [{ lastLoss: { intactAt: env.LOST_AT } }] else . end
  | if . == [] then null else map((.lastLoss // empty | { intactAt, confirmedAt }),
      (.earlierLosses // empty | { intactAt, confirmedAt, only: [.synced[].name | sub(".*:"; "")] })) end')
case $1-$losses in compare-null | write-null | verify-null)
  echo 'The bot has no readable record of lost data in this cluster. If External Secrets ran after the loss, set LOST_AT.' >&2 ;;
esac

objects=$(kubectl get externalsecrets,secretstores,clustersecretstores,secrets --all-namespaces -o json)
readers=$(query "$objects" --argjson losses "$losses" '
  INDEX(.items[]; [.kind, .metadata.namespace, .metadata.name]) as $all
  | def find($kind; $namespace; $name): $all[[$kind, $namespace, $name] | tostring];
  def mayGenerate: any(.data[]?, .dataFrom[]?; .sourceRef.generatorRef != null)
    or any(.target.template | .data[]?, .templateFrom[]?.literal // empty;
      test("(^|[^\\w.$])(?:rand(?:AlphaNum|Alpha|Ascii|Numeric|Bytes|Int)|uuidv4|shuffle|gen(?:PrivateKey|(?:CA|SelfSignedCert|SignedCert)(?:WithKey)?))\\b"))
    or any(.target.template.templateFrom[]?; .literal == null);
  [.items[] | select(.kind == "ExternalSecret")
    | .metadata.namespace as $namespace | (.spec.target.name // .metadata.name) as $name
    | (.spec.secretStoreRef.kind // "SecretStore") as $kind
    | find($kind; if $kind == "SecretStore" then $namespace else null end; .spec.secretStoreRef.name).spec.provider as $provider
    | { $namespace, $name, id: "\($namespace)/\($name)", spec, syncedAt: .status.refreshTime, $provider,
        store: ($provider.vault // $provider.openBao), externalSecret: .metadata.name,
        isSyncable: (.spec | (mayGenerate | not) and .refreshPolicy != "CreatedOnce"
          and (.refreshPolicy == "OnChange" or (.refreshInterval // "1h" | test("[1-9]")))),
        live: find("Secret"; $namespace; $name), saved: find("Secret"; $namespace; "\($name)-before-restore") }
    | (if .saved then .saved.metadata.annotations["chatelaine.dev/synced-at"] else .syncedAt end // "")[:19] as $at
    | "\($namespace)/\(.externalSecret)" as $listed
    | .isOverwritten = (.store != null and any($losses[]?;
        $at > .intactAt[:19] and $at <= (.confirmedAt // "9")[:19] and (.only == null or any(.only[]; . == $listed))))]')

case $1-$(query "$readers" 'any(.saved or .live)') in save-false | verify-false)
  echo 'No ExternalSecret in this cluster has a Secret, so there was nothing to check. Is the kubectl context right?'
  exit
  ;;
esac

if [ "$1" = save ]; then
  copies=$(query "$readers" 'unique_by(.id)[] | select(.live and .saved == null)
    | { apiVersion: "v1", kind: "Secret", data: .live.data,
        metadata: { namespace, name: "\(.name)-before-restore", labels: { "chatelaine.dev/before-restore": "true" },
          annotations: { "chatelaine.dev/synced-at": (.syncedAt // "") } } }')
  [ -z "$copies" ] || printf '%s\n' "$copies" | kubectl create -f -
  # Either one could have the only copy of a value.
  conflicts=$(query "$readers" '.[] | select(.saved and .live and .saved.data != .live.data)
    | "\(.id) differs from its copy of \(.saved.metadata.creationTimestamp). If that copy is from an earlier restore, delete it, and save again."')
  echo "${conflicts:-Every Secret has a copy.}"
  [ -z "$conflicts" ]
  exit
fi

if [ "$1" = sync ]; then
  groups=$(query "$readers" 'map(select(.isSyncable)) | group_by(.namespace)[] | [.[0].namespace, .[].externalSecret] | join(" ")')
  # shellcheck disable=SC2086
  [ -z "$groups" ] || echo "$groups" | while read -r namespace names; do
    kubectl annotate externalsecrets -n "$namespace" $names --overwrite force-sync="$(date +%s)"
  done
  query "$readers" '.[] | select(.isSyncable | not) | "Skipped \(.id): it may generate a value, or never refreshes"'
  exit
fi

if [ "$1" = verify ]; then
  problems=$(query "$readers" '.[] | select(.saved or .live) | . as $reader
    | if .saved == null then "\(.id) has no saved copy"
      elif .syncedAt <= .saved.metadata.creationTimestamp and .isSyncable
      then "\(.id) has not synced yet"
      elif .isOverwritten then empty
      else .saved.data // {} | to_entries[] | select(.value != $reader.live.data[.key])
        | select(env.PREFER != "vault" or $reader.store == null or $reader.live.data[.key] == null)
        | "\($reader.id): \(.key) differs from its saved copy" end,
      (select(.isOverwritten and env.PREFER != "vault")
        | "Check \(.id): it synced after Vault lost data, so do not store its copy, which may be old or leaked. Its running pods may have newer values.")')
  query "$readers" '.[] | select(.saved and .store and (.isSyncable | not) and .syncedAt <= .saved.metadata.creationTimestamp)
    | select(any(.spec | .data[]?, .dataFrom[]?; .sourceRef.generatorRef == null))
    | "Skipped \(.id): without a sync, only `compare` can tell whether Vault has its values."'
  result='Every Secret has its saved values.'
  [ "${PREFER:-}" != vault ] || result=$(query "$readers" '(.[] | select(.saved and .saved.data != .live.data)
    | "Restart the workloads of \(.id): it now has the restored values."), "Every Secret has its saved keys."')
  echo "${problems:-$result}"
  case ${PREFER:-}-$problems in -*' differs '*)
    echo 'If the apps got first values in a rebuilt cluster, store no copy, and set PREFER=vault.' >&2 ;;
  esac
  [ -z "$problems" ]
  exit
fi

readers=$(query "$readers" 'map(select((.saved or .live) and (.store or .provider == null))
  | select(any(.spec | .data[]?, .dataFrom[]?; .sourceRef.generatorRef == null))
  | select(.store == null or .store.server == (env.STORE_URL // .store.server)))')
servers=$(query "$readers" 'map(.store.server // empty) | unique | join(" ")')
case $servers in
'') echo 'No Secret comes from this Vault. Check your kubectl context, and STORE_URL if you set it.' >&2; exit 1 ;;
*' '*) echo "Set STORE_URL, and run this once for each URL that leads to this Vault: $servers" >&2; exit 1 ;;
esac

# While a loss is open, the bot's record names the Vault that the Secrets came from.
vault_status=$("$cli" status -format=json 2>/dev/null) || vault_status='{}'
origin=$(query "[$vault_status, $records]" '.[0].cluster_id as $id
  | [.[1][] | select(any(.incidents[]?; .endedAt == null)).clusterId // empty]
  | if . == [] then "unknown" elif any(. == $id) then "same" else "other" end')
built_at=$(query "$objects" '[.items[].metadata.creationTimestamp // empty] | min // ""')

# Traces each key of a Secret to its key in Vault. An entry has no path if its value may have been transformed.
entries=$(query "$readers" '
  def isPlain: .version == null and (.decodingStrategy // "None") == "None" and .metadataPolicy != "Fetch";
  def variable($key): .spec.target.template as $template
    | if ($template.templateFrom | length) > 0 then empty
      elif $template.data[$key] then $template.data[$key] | capture("\\A{{-? *\\.(?<name>\\w+) *-?}}\\z").name
      elif ($template.data | length) == 0 or $template.mergePolicy == "Merge" then $key
      else empty end;
  def source($name): (.spec.data // [] | map(select(.secretKey == $name)) | last) as $entry
    | if $entry then $entry | select(.sourceRef == null).remoteRef | select(isPlain and .property)
      else .spec | select((.dataFrom | length) == 1 and (.target.creationPolicy // "" | endswith("Merge") | not))
        | .dataFrom[0] | select(keys == ["extract"]).extract | select(isPlain and .property == null) | .property = $name end;
  def dataPath($key): (.store.path // "" | rtrimstr("/")) as $path
    | if .provider.openBao then "\(if $path == "" then "kv" else $path end)/data/\($key)"
      else (if $path == "" then $key | split("/")[0] else $path end) as $mount
        | "\($mount)/data/\(if $key | startswith("\($mount)/") then $key | ltrimstr("\($mount)/") | ltrimstr("data/") else $key end)" end;
  [.[] | . as $reader | (.saved // .live).data // {} | to_entries[] | . as { $key, $value } | $reader
    | select(.spec.target.template.data[$key] // "{{" | contains("{{"))
    | { from: "\($key) in Secret \(.id)", isOverwritten, createdAt: (.live // .saved).metadata.creationTimestamp,
        syncedAt: ([.syncedAt, .saved.metadata.creationTimestamp // empty] | min) } + (
      (select(.store and .store.version != "v1" and (.store.namespace // "") == (env.VAULT_NAMESPACE // ""))
        | select(($value | @base64d | @base64) == $value)
        | source(variable($key)) as $source
        | { path: dataPath($source.key | ltrimstr("/")), key: $source.property, value: ($value | @base64d) }
        | select(.path | test("\\A\\w[\\w.@+=~-]*(/\\w[\\w.@+=~-]*)+\\z"))) // {})]')

unchecked=$(query "$entries" '.[] | select(.path == null) | "Check \(.from): " + (
  if .isOverwritten then "the Secret synced after Vault lost data, so do not store its copy"
  else "it is not a plain copy of one key in Vault" end)')
[ -z "$unchecked" ] || echo "$unchecked"
paths=$(query "$entries" 'map(.path // empty) | unique[]')
for path in $paths; do
  method=patch
  stored=$("$cli" read -format=json "$path" 2>/dev/null) || {
    error=$("$cli" read "$path" 2>&1 >/dev/null) || true
    case $error in
    *'No value found'*) stored='{}' method=write ;;
    *) echo "Could not read $path. $error" >&2; exit 1 ;;
    esac
  }
  plan=$(query "[$stored, $entries]" --arg path "$path" --arg origin "$origin" --arg builtAt "$built_at" '
    .[0].data as { $data, $metadata }
    | def isMatch: $data[.key] != null and .value == ($data[.key] | tostring);
    [.[1][] | select(.path == $path and (env.PREFER != "vault" or $data[.key] == null))] as $own
    | [$own[] | select(.isOverwritten)
      | .doubt = "the Secret synced after Vault lost data, so do not store its copy. Its running pods may have a newer value"] as $overwritten
    | [$own[] | select(.isOverwritten or isMatch | not)]
    # A Secret may never have had a value that is older than its cluster, or that comes from another Vault.
    | (env.PREFER != "secrets" and $origin != "same" and any($data[.key] != null
        and $metadata.created_time[:19] < (if $origin == "other" then .createdAt else $builtAt end)[:19])) as $mayBeFirst
    | group_by(.key) | map((map(.value) | unique | length) as $count | (map(.from) | join(", ")) as $from
      | max_by(.syncedAt) | .from = $from | .doubt = (
        if $count > 1 then "the Secrets have different values"
        elif $metadata and $data == null then "the secret is deleted in Vault"
        elif .syncedAt < $metadata.created_time[:19] then "Vault was written after the last sync"
        elif $mayBeFirst then "the Secret may have first values from a rebuilt cluster. If so, set PREFER=vault, and otherwise PREFER=secrets"
        elif $data[.key] == null and (.key | test("\\A[\\w-]+\\z") | not) then "the key may be nested"
        elif $data[.key] != null and ($data[.key] | type) != "string" then "the value in Vault is not a string"
        else null end))
    | { doubts: (map(select(.doubt)) + $overwritten), changes: map(select(.doubt == null)), cas: ($metadata.version // 0) }')
  doubts=$(query "$plan" '.doubts[] | "Check \(.from) against \(.key) in \(.path): \(.doubt)"')
  [ -z "$doubts" ] || { echo "$doubts"; unchecked=$doubts; }
  body=$(query "$plan" 'select(.changes != []) | { options: { cas }, data: (.changes | from_entries) }')
  verb='Would write'
  if [ "$1" = write ] && [ -n "$body" ]; then
    printf %s "$body" | "$cli" "$method" "$path" - >/dev/null
    verb=Wrote
  fi
  query "$plan" --arg verb "$verb" '.changes[] | "\($verb) \(.key) in \(.path), from \(.from)"'
done
query "$entries" 'select(any(.isOverwritten) and env.PREFER != "vault")
  | "If those Secrets last synced while Vault still had its data, their copies are good: set LOST_AT to the real time of the loss."'
if [ "${PREFER:-}" = vault ]; then echo 'All other keys keep their values in Vault.'; else echo 'All other keys match Vault.'; fi
[ "$1" = compare ] || [ -z "$unchecked" ]
