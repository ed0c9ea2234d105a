/** `secret history`: lists the versions of a secret, using only Vault metadata. */

import { z } from 'zod';
import { botCommand } from '../../src/core/cards/bot-command.ts';
import { type CommandReply, type Inline, mentionActor, type Text } from '../../src/core/cards/card.ts';
import { quoted } from '../../src/core/cards/message.ts';
import type { SecretMetadata } from '../../src/core/ports/vault.ts';
import type { ResultEntry } from '../../src/core/result/schema.ts';
import { secretTarget } from '../../src/interfaces/dispatcher/arguments/schemas.ts';
import { commandPart, defineCommand } from '../../src/interfaces/dispatcher/command.ts';
import { describeAction, describeChangeOutcome } from '../../src/keys/metadata/change-cards.ts';
import { isHistoryFull, readChanges, type VersionChange } from '../../src/keys/metadata/changes.ts';
import {
  readVerifiedVersion,
  readVersionRecords,
  type VersionRecord,
} from '../../src/keys/metadata/versions.ts';
import { type ChangeEvidence, evidenceOfChange } from '../../src/keys/state/read-replacements.ts';
import { findBusyPaths } from '../../src/workflows/todo/checks-in-progress.ts';

const schema = z.object({ target: secretTarget() });

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'secret history': z.input<typeof schema>;
  }
}

declare module '../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    /** Like `unreadStatus`. */
    unreadHistory(context: CommandContext, target: string, error: unknown): Promise<CommandReply>;
  }
}

export const history = defineCommand({
  name: 'secret history',
  notDone: (target) => `Couldn’t show the history of ${target}`,
  summary: 'Show who changed a secret, when and why',
  details: [
    'For changes that were made directly in Vault, the author is only available with HashiCorp Vault 2.0 or later. Earlier versions and OpenBao don’t record the author.',
  ],
  guide: 'history.md',
  examples: ['secret history media/jellyfin'],
  permission: 'read',
  writes: false,
  repeatsPerStage: true,
  args: schema,
  positional: ['target'],
  forUnknown: (context, { target }, error) => commandPart(context, 'unreadHistory')(context, target, error),
  async handler(context, { target }) {
    const { secrets, vault, call } = context;
    const secret = secrets.find(target, 'read');
    const all = await Promise.all(
      secret.paths.map(async (path) => ({ path, metadata: await vault.metadata(path, call) })),
    );
    const unverified = all.filter(
      ({ metadata }) => readChanges(metadata).get(metadata.currentVersion)?.outcome === 'unverified',
    );
    const busy = await findBusyPaths(
      context,
      unverified.map(({ path }) => path),
    );
    const [only] = all;
    return {
      card: {
        state: 'info',
        title:
          only !== undefined && all.length === 1
            ? `The newest version of ${secret.name} in Vault is v${only.metadata.currentVersion}`
            : `${secret.name} reads from ${all.length} Vault paths`,
        lines: all.flatMap(({ path, metadata }) => [
          ...(all.length === 1 ? [] : [`${vault.mount}/${path}:`]),
          ...versionTimeline(metadata, busy.has(path)),
          ...limitLines(metadata),
        ]),
        actions: [{ label: 'Status', command: botCommand('secret status', { target: secret.name }) }],
      },
      facts: () => ({
        secret: secret.name,
        paths: all.map(({ path, metadata }) => ({ mount: vault.mount, path, ...historyFacts(metadata) })),
      }),
    };
  },
});

export function historyFacts(metadata: SecretMetadata): Partial<ResultEntry<'paths'>> {
  const { currentVersion, versions } = metadata;
  const records = new Map(readVersionRecords(metadata).map((record) => [record.version, record]));
  const changes = readChanges(metadata);
  return {
    version: currentVersion,
    historyFull: isHistoryFull(metadata),
    verifiedVersion: readVerifiedVersion(metadata),
    versions: versions
      .toSorted((a, b) => b.version - a.version)
      .map(({ version, createdTime, createdBy, state }) => {
        const { actor = changes.get(version)?.writtenBy, operation } = records.get(version) ?? {};
        const { action, keys, keyCount, restores, requestedBy, reason, outcome } = changes.get(version) ?? {};
        return {
          version,
          createdAt: createdTime,
          state,
          actor: actor === '?' ? undefined : actor,
          vaultUser: createdBy,
          requestId: operation,
          action,
          keys,
          requestedBy,
          keyCount,
          restoredVersion: restores,
          reason,
          outcome,
        };
      }),
  };
}

/**
 * Lists the versions, newest first. It returns lines instead of a table, because table cells can't contain mentions
 * or local times.
 */
export function versionTimeline(metadata: SecretMetadata, isBeingChecked: boolean): readonly Text[] {
  const { versions } = metadata;
  const records = new Map(readVersionRecords(metadata).map((record) => [record.version, record]));
  const changes = readChanges(metadata);
  const verified = readVerifiedVersion(metadata);
  return versions
    .toSorted((a, b) => b.version - a.version)
    .flatMap(({ version, createdTime, createdBy, state }, index): readonly Text[] => {
      const [record, change] = [records.get(version), changes.get(version)];
      const entry = [
        `${index === 0 ? '●' : '○'} v${version}: `,
        { time: createdTime },
        ', ',
        ...authorParts(record, change, createdBy),
        ` ${change === undefined ? 'wrote it' : describeAction(change)}`,
        record === undefined ? '.' : ` (request ID ${record.operation}).`,
        ...(state === 'live' ? [] : [` This version was ${state}.`]),
        ...(version === verified && state === 'live' ? [' This is the last delivered version.'] : []),
      ];
      if (change === undefined) return [entry];
      return [entry, outcomeLine(change, evidenceOfChange(metadata, version), isBeingChecked && index === 0)];
    });
}

function outcomeLine(change: VersionChange, evidence: ChangeEvidence, isBeingChecked: boolean): Text {
  const requester =
    change.requestedBy === undefined ? [] : [' Requested by ', ...mentionActor(change.requestedBy), '.'];
  return [`│ ${describeChangeOutcome(change, evidence, isBeingChecked)}`, ...requester];
}

function authorParts(
  record: VersionRecord | undefined,
  change: VersionChange | undefined,
  createdBy: string | undefined,
): readonly Inline[] {
  const actor = record?.actor ?? change?.writtenBy;
  const vaultUser = createdBy && `the Vault user ${quoted(createdBy)}`;
  if (actor === undefined) return [vaultUser ?? 'an unknown author'];
  return actor === '?' ? [vaultUser ?? 'an unconfirmed author'] : mentionActor(actor);
}

export function limitLines(metadata: SecretMetadata): readonly string[] {
  const oldest = Math.min(metadata.currentVersion, ...metadata.versions.map(({ version }) => version));
  return [
    ...(oldest > 1 ? [`The history goes back to v${oldest}, the oldest version that Vault keeps.`] : []),
    ...(isHistoryFull(metadata)
      ? ['The room for history in Vault’s metadata is full, so the oldest actions and reasons are dropped.']
      : []),
  ];
}
