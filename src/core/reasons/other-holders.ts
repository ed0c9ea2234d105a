/** Why something that a delivery doesn't update has or may have a value, such as a copy of a Secret or a whole cluster. */

import { z } from 'zod';
import { commandExample } from '../cards/message.ts';
import { quoteIfWord } from '../text.ts';
import { withParameters } from './table.ts';

/** The `error` and `problem` parameters are a client's description of what went wrong. */
const text = z.string();

const syncYourself = 'After a change, wait for its next refresh, or change its `force-sync` annotation';

export function clarifyPath({ mount, path }: Readonly<Record<'mount' | 'path', string>>): string {
  return `If you meant that key, set the item’s mount to ${mount} and its path to ${mount}/${path}`;
}

export const otherHolderReasons = {
  // Copies of a Secret.
  'secret-copied': withParameters(
    { tool: text },
    ({ tool }) =>
      `${tool} may copy it to other namespaces. Chatelaine can’t check the copies, so you need to restart any workloads that use them`,
  ),
  'uses-copy': withParameters({ tool: text }, ({ tool }) => ({
    it: `appears to use a copy that ${tool} makes of the Secret. Restart it once the copy has been updated`,
  })),
  'copies-secret': withParameters({ through: z.enum(['provider', 'template']) }, ({ through }) => ({
    it: `copies the Secret ${through === 'provider' ? 'through the `kubernetes` provider' : 'with `templateFrom`'}, which Chatelaine can’t check. ${syncYourself}`,
  })),
  'uses-derived-secret': withParameters({ secret: text, tool: text }, ({ secret, tool }) => ({
    it: `uses Secret ${secret}, into which ${tool} may copy this value. Restart it once that Secret has been updated`,
  })),
  'uses-flagger-copy': {
    it: 'uses Flagger’s copy of the Secret, which changes only when a canary is promoted. Check that the promotion succeeds',
  },
  'pushes-secret': withParameters({ isByLabel: z.boolean() }, ({ isByLabel }) => ({
    it: `${isByLabel ? 'selects Secrets by label, so it may copy this one' : 'copies the Secret'} to another secret store. Chatelaine can’t check that copy or its users`,
  })),
  'pushes-to-path': withParameters({ path: z.string() }, ({ path }) => ({ it: `writes ${path}` })),

  // Other ways to read Vault.
  'agent-reads': {
    it: 'gets this secret from the Vault Agent Injector, so Chatelaine can’t check which value it has. Restart it yourself after a change',
  },
  'agent-may-read': {
    it: 'uses the Vault Agent Injector and may read paths that aren’t in its annotations. If it reads this secret, restart it yourself after a change',
  },
  'csi-driver-reads': {
    it: 'provides this secret through the Secrets Store CSI driver, which Chatelaine can’t check. After a change, restart the pods that mount the secret',
  },
  'secrets-operator-reads': {
    it: 'syncs this secret through Vault Secrets Operator, which Chatelaine can’t check. After a change, wait for the sync and restart the workloads that use its Secret',
  },
  'generator-reads': {
    it: `reads this path through a VaultDynamicSecret generator, which Chatelaine can’t check. ${syncYourself}`,
  },
  'store-missing': withParameters({ storeKind: text }, ({ storeKind }) => ({
    it: `refers to this path, but its ${storeKind} doesn’t exist, so its Secret may still have an old value`,
  })),
  'store-unrecognised': withParameters({ storeKind: text }, ({ storeKind }) => ({
    it: `may also read this value, through a ${storeKind} with an unrecognised URL. If that store uses the same Vault, add the store’s URL to vault.knownAs`,
  })),
  /** `by` is absent if the path is unknown, or the user may not see it. */
  'key-overridden': withParameters({ by: text.optional() }, ({ by = 'another entry' }) => ({
    it: `is not affected, because it overrides this key with a value from ${by}`,
  })),
  'other-store-may-override': withParameters(
    { target: text, risk: z.enum(['leak', 'revocation']).optional() },
    ({ target, risk }) => {
      const advice = {
        leak: `. If that store doesn’t have the leaked value, run ${commandExample('secret dismiss', { target, kind: 'leaked', reason: 'checked' })}`,
        revocation: '. Don’t revoke the old value until you have checked that store',
      };
      return {
        it: `also reads another store, which may supply the same key, so the app may not use Vault’s value${risk ? advice[risk] : ''}`,
      };
    },
  ),

  /** `by` is the Secret that takes precedence, if it is one. */
  'variable-overridden': withParameters(
    {
      secret: text,
      container: text,
      variable: text,
      through: z.enum(['env', 'envFrom']),
      by: text.optional(),
      /** The arguments with which a person confirms it. A stored reason may lack them. */
      confirm: z.object({ target: text, path: text, workload: text }).optional(),
    },
    ({ secret, container, variable, through, by, confirm }) => ({
      its: `container ${container} doesn’t get ${variable} from Secret ${secret}, because ${through === 'env' ? 'an' : 'a later'} ${through} entry${by === undefined ? '' : ` for Secret ${by}`} overrides it, possibly with the old value. Remove the override in Git, then sync the secret${confirm === undefined ? '' : `. If it is a value of its own, and no copy, run ${commandExample('secret policy', { ...confirm, variable, ownValue: true })}`}`,
    }),
  ),
  'own-value': withParameters(
    { variable: text, by: text.optional(), isConfirmed: z.boolean() },
    ({ variable, by, isConfirmed }) => ({
      it: `overrides ${variable} with its own value${by === undefined ? '' : ` from Secret ${by}`}${isConfirmed ? ', as someone has confirmed' : ', which comes from another Vault path'}`,
    }),
  ),

  // Workloads that aren't restarted.
  'unwatched-pods': withParameters({ isJob: z.literal(true).optional() }, ({ isJob }) =>
    isJob
      ? { it: 'is still running with the value that it started with. Sync the secret once it has finished' }
      : {
          its: 'containers read the Secret only at startup, and Chatelaine can’t restart them. Restart them yourself after a change',
        },
  ),
  'rerun-by-reloader': {
    it: 'has a Reloader annotation, so Reloader deletes it and runs it again as soon as the Secret changes',
  },
  'unwatched-mount': {
    it: 'mounts the Secret as a file, which updates within a few minutes. If the app reads the file only at startup, restart it yourself',
  },
  'may-share-credential': {
    complete:
      'Another secret has the same identity at the issuer, and its apps may still use the old credential. Sync that secret first',
  },
  'may-contain-credential': withParameters(
    { target: text, path: text, key: text },
    ({ target, path, key }) => ({
      it: `may contain the old credential, or be derived from it. If so, update it with ${commandExample('secret set', { target, properties: [key], path })}. If not, run ${commandExample('secret policy', { target, properties: [key], path, independent: true })}`,
    }),
  ),
  'password-hash': withParameters({ target: text, path: text, key: text }, ({ target, path, key }) => ({
    it: `seems to hold a password hash, and nobody can log in if that is a random value. Enter a real hash with ${commandExample('secret set', { target, properties: [key], path })}. If any value will do, run ${commandExample('secret policy', { target, properties: [key], path, location: 'vault-only', confirm: true })}`,
  })),
  'parsed-by-helm': withParameters({ key: text }, ({ key }) => ({
    it: `may not get ${quoteIfWord(key)} intact. Flux parses the value like Helm’s --set flag, which changes commas, backslashes, a leading brace and surrounding quotes. Set \`literal: true\` in its \`valuesFrom\` entry, then sync the secret`,
  })),
  'ambiguous-path': withParameters(
    { list: text, entry: text.optional(), written: text, readAs: text, mount: text, path: text, key: text },
    ({ list, entry = `worker.${list}`, written, readAs, mount, path, key }) => ({
      complete: `the path ${written} in ${entry} is ambiguous. Chatelaine reads it as ${readAs}, so it wasn’t applied to ${key} in ${mount}/${path}. ${clarifyPath({ mount, path })}`,
    }),
  ),
  'lacks-key-id': withParameters({ idKey: text }, ({ idKey }) => ({
    it: `gets the new secret, but not its ID (${idKey}), so it can’t log in if it has the old ID from somewhere else. Make it read the ID from the Secret too`,
  })),
  'other-accounts': {
    it: 'has accounts for other hosts, which may still accept the old password. Change or drop them yourself',
  },
  'settings-changed': {
    it: 'has the new value, but other settings of this user or client differ after the change, or couldn’t be read again. Review them in the app',
  },
  'job-running': { it: 'is still running, and may have the old credential' },
  'may-have-old-credential': { it: 'wasn’t updated by this operation, so it may have the old credential' },
  'keys-may-change': withParameters(
    { secret: text },
    ({ secret }) =>
      `Chatelaine can’t tell whether this change affects the keys that the workload uses from Secret ${secret}, so it won’t restart the workload. To restart it, sync the secret`,
  ),

  // Places that couldn't be searched. `deniedResource` is set if the bot lacks the permission to list it.
  'kind-unlisted': withParameters({ error: text, deniedResource: text.optional() }, (reason) => {
    const fix =
      reason.deniedResource === undefined
        ? 'Check the API server, then try again'
        : `Upgrade the Helm chart, or add \`list\` on \`${reason.deniedResource}\` to the bot’s ClusterRole`;
    return `Chatelaine couldn’t list them (${reason.error}), so one of them may use this value. ${fix}`;
  }),
  'resource-unparsable': 'Chatelaine can’t parse this resource. Check manually whether it uses this value',
  'kind-unwatched': withParameters({ resource: text }, ({ resource }) => ({
    it: `may use this value, but Chatelaine can’t watch it. Add \`watch\` on \`${resource}\` to the bot’s ClusterRole`,
  })),
  'too-many-holders': 'they may also have this value, and Chatelaine can’t check them',
  'cache-outdated': withParameters({ problem: text }, ({ problem }) => ({
    complete: `Chatelaine has no current data from the cluster (${problem}), so it may have missed some workloads that use this value`,
  })),
  'cluster-unseen': withParameters({ cluster: text, problem: text }, ({ cluster, problem }) => ({
    complete: `Chatelaine has no current data from cluster ${cluster} (${problem}), so it can’t tell which workloads there use the value`,
  })),
  'cluster-added': withParameters({ cluster: text }, ({ cluster }) => ({
    complete: `Chatelaine hasn’t checked cluster ${cluster}, because it was added to the configuration after the operation started`,
  })),
  'orphans-unchecked': withParameters({ problem: text }, ({ problem }) => ({
    complete: `Chatelaine couldn’t check for apps whose ExternalSecret is gone: ${problem}`,
  })),
  'keys-unlisted': withParameters(
    { error: text },
    ({ error }) => `Chatelaine couldn’t check which Secrets receive the keys at this path: ${error}`,
  ),

  // The version that a person wrote for an undo.
  'rollback-differs': withParameters({ restores: z.int() }, ({ restores }) => ({
    its: `keys differ from those of v${restores}, so it isn’t the expected copy. Check the secret’s history before you try again`,
  })),
  'newer-version': withParameters({ newest: z.int(), target: text }, ({ newest, target }) => ({
    it: `is no longer the newest, because someone else has written v${newest}. To deliver that version, run ${commandExample('secret sync', { target })}`,
  })),
  'newest-unchecked': withParameters({ error: text, target: text }, ({ error, target }) => ({
    it: `may no longer be the newest, because Chatelaine couldn’t check (${error}). To verify it, run ${commandExample('secret sync', { target })}`,
  })),
  'rollback-unchecked': withParameters(
    { restores: z.int(), error: text },
    ({ restores, error }) => `couldn’t compare its keys with those of v${restores}: ${error}`,
  ),
};
