/** Writes an ExternalSecret, or a part of one, from the configuration and the cluster alone. */

import { ResourceName } from '../../../../core/names/names.ts';
import type { FetchSchema } from '../../../../core/ports/cluster.ts';
import { listSome } from '../../../../core/ports/doctor.ts';
import { formatKey } from '../../../../repository/conventions.ts';
import { defaultFormatting, writeYaml } from '../../../../repository/formatting.ts';
import type {
  Draft,
  DraftedSecret,
  KeyChange,
  ManifestSettings,
  NewExternalSecret,
  StoreDoubt,
} from '../../../../repository/manifests.ts';
import {
  buildShortExternalSecret,
  checkRequestedKeys,
  dataEntry,
  secretNameFor,
  templateData,
} from '../build-external-secret.ts';
import { checkAgainstCluster } from '../check-schema.ts';
import { chooseStoreFor, storeNotes, unmanagedStoreNotes } from '../choose-store.ts';

/**
 * Always uses `data` entries. They keep the ExternalSecret failing until every key has a value, and have no template
 * that Helm would try to render.
 */
export async function draftExternalSecret(
  configured: ManifestSettings,
  schemaOf: FetchSchema,
  request: NewExternalSecret,
): Promise<DraftedSecret | undefined> {
  const { target, path, keys } = request;
  checkRequestedKeys(keys);
  const { settings, storeDoubt } = chooseStoreFor(configured, { files: [], folder: '.' }, request);
  const secret = ResourceName.safeParse(secretNameFor(target.name)).data;
  if (secret === undefined) return undefined;
  const key = formatKey(settings.key, settings.mount, path);
  const manifest = buildShortExternalSecret({ ...target, secret, key, how: 'data', keys }, settings, {
    policies: {},
  });
  const { spec } = await checkAgainstCluster(manifest, schemaOf);
  if (unmanagedStoreNotes(settings, request, spec).length > 0) return undefined;
  const notes = [...doubtNotes(storeDoubt), ...storeNotes(settings, target)];
  return { lines: writeYaml(manifest, defaultFormatting), notes, secret };
}

function doubtNotes(doubt: StoreDoubt | undefined): readonly string[] {
  return doubt === undefined
    ? []
    : [`The store ${doubt.store} is a guess. The namespace can also use ${listSome(doubt.alternatives, 5)}.`];
}

export function draftKeys(
  settings: ManifestSettings,
  { path, keys }: KeyChange,
  hasTemplate: boolean,
): Draft {
  checkRequestedKeys(keys);
  const key = formatKey(settings.key, settings.mount, path);
  const spec = {
    ...(hasTemplate && { target: { template: { data: templateData(keys) } } }),
    data: keys.map((each) => dataEntry(key, each, false)),
  };
  return {
    lines: writeYaml({ spec }, defaultFormatting),
    notes: hasTemplate ? ['If Helm renders the template, escape the braces as in its other lines.'] : [],
  };
}
