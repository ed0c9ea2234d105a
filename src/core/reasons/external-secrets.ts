/** Why an ExternalSecret isn't known to have a value. */

import { z } from 'zod';
import { renderShellCommand, shell } from '../cards/shell-command.ts';
import { ClusterName } from '../names/names.ts';
import { clauseOf, extendPhrase, naming, type Phrase } from './phrase.ts';
import { explainSyncFailure, syncFailureCauses } from './sync-failures.ts';
import { phraseIn, type ReasonIn, schemaOfReasons, withParameters } from './table.ts';

/** Why a successful sync doesn't show that the Secret has the new value. */
const doubts = {
  'target-immutable': { its: 'target Secret is immutable' },
  'path-pinned': withParameters(
    { mount: z.string(), path: z.string(), version: z.string() },
    ({ mount, path, version }) => ({ it: `is pinned to version ${version} of ${mount}/${path}` }),
  ),
  'creation-policy-none': { its: 'creationPolicy is None, so it doesn’t create a Secret' },
  'target-missing': 'the target Secret doesn’t exist (creationPolicy: Merge)',
  'target-deleted': 'no data was found in Vault, so the Secret was deleted (deletionPolicy: Delete)',
  'target-retained': 'no data was found in Vault, so the Secret was not updated',
  'target-not-a-secret': withParameters({ kind: z.string() }, ({ kind }) => ({
    it: `creates a ${kind} instead of a Secret`,
  })),
  /** The fields are in the ExternalSecret's spec, or in its store if `storeKind` is set. */
  'unknown-fields': withParameters(
    { fields: z.array(z.string()), storeKind: z.string().optional() },
    ({ fields, storeKind = 'spec' }) => ({
      its: `${storeKind} sets ${fields.map((field) => `\`${field}\``).join(', ')}, which this version of Chatelaine doesn’t support`,
    }),
  ),
  'kv-v1-property': withParameters({ storeKind: z.string(), store: z.string() }, ({ storeKind, store }) => ({
    its: `${storeKind} ${store} reads a KV v2 mount with \`version: v1\`, where Chatelaine only supports the properties \`data\` and \`data.KEY\``,
  })),
  'too-many-entries': { it: 'has too many entries for Chatelaine to check' },
  'value-in-metadata': { its: 'template may copy the value into a label or annotation' },
  'spec-outdated': { its: 'Secret was built from an earlier spec, which may have used the value' },
  'keys-unknown':
    'Chatelaine can’t tell which keys its `data` and `dataFrom` entries produce, so the value may not reach its Secret',
  'template-unreadable': 'Chatelaine can’t read its template, so the value may not reach its Secret',
  'template-unclear': 'Chatelaine can’t tell whether its template uses the value',
  /** `unconfirmed` names the nodes that may not have had the write. */
  'standby-read': withParameters({ unconfirmed: z.array(z.string()) }, ({ unconfirmed }) => {
    const nodes =
      unconfirmed.length === 0
        ? ''
        : ` Chatelaine couldn’t confirm that the write had reached ${unconfirmed.join(', ')}.`;
    const text = `External Secrets may have read the old value from an OpenBao standby.${nodes} To avoid this, point the secret store at the active Service, such as openbao-active`;
    return { text, named: (names) => `For ${names}, ${text}` };
  }),
};

export type SyncDoubt = ReasonIn<typeof doubts>;

const SyncDoubt = schemaOfReasons(doubts);

const neverRefreshed = 'so External Secrets never refreshes it';

export const externalSecretReasons = {
  ...doubts,
  'several-doubts': withParameters({ first: SyncDoubt, rest: z.array(SyncDoubt) }, ({ first, rest }) =>
    extendPhrase(
      phraseIn(doubts, first),
      rest.map((each) => `; ${clauseOf(phraseIn(doubts, each))}`).join(''),
    ),
  ),
  'version-pinned': withParameters({ versions: z.array(z.string()) }, ({ versions }) => ({
    it: `is pinned to version ${versions.join(', ')}`,
  })),

  // A sync can't be forced.
  'being-deleted': { it: 'is being deleted' },
  'owned-by-cluster-external-secret': withParameters({ owner: z.string() }, ({ owner }) => ({
    it: `is managed by ClusterExternalSecret ${owner}. To force a sync, annotate the ClusterExternalSecret`,
  })),
  'created-once': { its: `refreshPolicy is CreatedOnce, ${neverRefreshed}` },
  'no-refresh-interval': withParameters({ interval: z.string() }, ({ interval }) => ({
    its: `refreshInterval is ${interval}, ${neverRefreshed}`,
  })),

  // How a forced sync ended. `status` is the reason or message of a Ready condition.
  'external-secret-deleted': { it: 'was deleted in the meantime' },
  'unexpected-ready-reason': withParameters(
    { status: z.string() },
    ({ status }) => `External Secrets reports ${status || 'no reason'}`,
  ),
  'not-synced-yet': naming((object) => `External Secrets hasn’t synced ${object} yet`),
  'still-failing': withParameters({ status: z.string() }, ({ status }) => ({
    text: `External Secrets is still failing (${status})`,
    named: (names) => `External Secrets still can’t sync ${names} (${status})`,
  })),
  'store-not-ready': withParameters({ store: z.string(), status: z.string() }, ({ store, status }) => ({
    its: `store ${store} is not ready${status && ` (${status})`}, so External Secrets can’t sync it`,
  })),
  /** `path` is the first key that the ExternalSecret reads, as written there. */
  'sync-failed': withParameters(
    { cause: z.enum(syncFailureCauses), path: z.string().optional() },
    (reason) => {
      const { phrase, fix } = explainSyncFailure(reason.cause, reason.path);
      return fix === undefined ? phrase : extendPhrase(phrase, `. ${fix}`);
    },
  ),
  'sync-failed-unrecognised': withParameters(
    { status: z.string(), namespace: z.string(), name: z.string(), cluster: ClusterName.optional() },
    ({ status, namespace, name, cluster }): Phrase => {
      const command = shell`kubectl describe externalsecret -n ${namespace} ${name}`;
      return `${status}. Check the events: ${renderShellCommand({ ...command, cluster })}`;
    },
  ),
};
