/** Adds the missing settings to an existing configuration, where a single run of `init` would have written them. */

import { inferFormatting, writeYaml } from '../../../repository/formatting.ts';
import {
  applyEdits,
  insertPair,
  isRecord,
  nodeAt,
  type PlainMap,
  readDocuments,
  valueAt,
} from '../../../repository/yaml.ts';
import type { Checkout } from '../checkout.ts';
import { compactStyle } from '../compact-yaml.ts';
import { growYaml, isBlockMap } from './grow-yaml.ts';
import { type Installation, isFeatureEnabled } from './installations.ts';
import type { SitePlan } from './site.ts';

/** The sections with settings that refer to the admins. They are completed by the run that adds the admins. */
const sectionsWithAdmins = ['alerts', 'recovery'];

interface Addition {
  /** The keys of the map that gets the setting, under `config`. */
  readonly parent: readonly string[];
  readonly key: string;
  readonly value: unknown;
  readonly after: string | undefined;
}

function findAdditions(known: PlainMap, wanted: PlainMap, parent: readonly string[]): readonly Addition[] {
  const addsAdmins = 'grants' in wanted && !('grants' in known);
  return Object.entries(wanted).flatMap(([key, value], at, all) => {
    if (!(key in known)) return { parent, key, value, after: all[at - 1]?.[0] };
    const section = known[key];
    return addsAdmins && sectionsWithAdmins.includes(key) && isRecord(section) && isRecord(value)
      ? findAdditions(section, value, [key])
      : [];
  });
}

export function extendValues(
  { files }: Checkout,
  installation: Installation,
  { worker: lists, ...configuration }: PlainMap,
): Required<Pick<SitePlan, 'changes' | 'blockers' | 'notes'>> {
  const { path, keys, documentIndex, configuration: known } = installation;
  let text = files.get(path) ?? '';
  const style = inferFormatting([{ path, text }]);
  const added: string[] = [];
  const blockers: string[] = [];
  const notes: string[] = [];
  for (const { parent, key, value, after } of findAdditions(known ?? configuration, configuration, [])) {
    const map = nodeAt(readDocuments(text)?.[documentIndex]?.contents, ...keys, ...parent);
    const lines = writeYaml(compactStyle({ [key]: value }), style);
    const place = `${path}, under ${[...keys, ...parent].join('.')}`;
    if (installation.hasOtherValues) {
      // A setting in the release would override the same one in the values that `init` can't read.
      const step = `The release also takes values from elsewhere. Unless they set ${key}, add this in ${place}:`;
      notes.push([step, ...lines].join('\n'));
    } else if (isBlockMap(map)) {
      text = applyEdits(text, [insertPair(text, map, lines, after)]);
      added.push([...parent, key].join('.'));
    } else {
      blockers.push([`In ${place}, add:`, ...lines].join('\n'));
    }
  }
  const extended = { text, added, blockers };
  const all = isRecord(lists) ? withWorkerValue(extended, installation, lists) : extended;
  return { changes: changesFor(path, all), blockers: all.blockers, notes };
}

function changesFor(path: string, { text, added }: Extended): SitePlan['changes'] {
  const why = `adds ${added.join(', ')}, and keeps your existing settings`;
  return added.length === 0 ? [] : [{ path, text, why, isEdit: true }];
}

interface Extended {
  readonly text: string;
  readonly added: readonly string[];
  readonly blockers: readonly string[];
}

function withWorkerValue(
  { text, added, ...before }: Extended,
  installation: Installation,
  lists: PlainMap,
): Extended {
  const { path, keys, documentIndex } = installation;
  const worker = workerValue(installation, lists);
  const grown = growYaml(text, { documentIndex, keys: keys.slice(0, -1) }, { worker });
  const blockers = [...before.blockers, ...missingWorkerCa(installation)];
  if (grown !== undefined) return { text: grown, added: [...added, 'the worker’s settings'], blockers };
  const lines = writeYaml(compactStyle({ worker }), inferFormatting([{ path, text }]));
  return { text, added, blockers: [...blockers, [`In ${path}, set this chart value:`, ...lines].join('\n')] };
}

function workerValue({ values: { worker } }: Installation, lists: PlainMap): PlainMap {
  return { ...(isRecord(worker) && worker), ...(!isFeatureEnabled(worker) && { enabled: true }), ...lists };
}

/** The chart refuses to install a worker that can't verify Vault. */
function missingWorkerCa({ values, path }: Installation): readonly string[] {
  const hasCa = Boolean(values['vaultCa'] || valueAt(values, 'worker', 'caCertificates'));
  return hasCa || valueAt(values, 'config', 'vault', 'caFile') === undefined
    ? []
    : [`In ${path}, set worker.caCertificates to Vault’s CA certificate (PEM).`];
}
