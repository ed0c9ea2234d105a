/** Adds the missing settings to an existing configuration, where a single run of `init` would have written them. */

import { isMap } from 'yaml';
import { inferFormatting, writeYaml } from '../../proposals/manifests/formatting.ts';
import {
  applyEdits,
  insertPair,
  isRecord,
  nodeAt,
  type PlainMap,
  readDocuments,
} from '../../proposals/manifests/yaml.ts';
import type { Checkout } from '../checkout.ts';
import { compactStyle } from '../compact-yaml.ts';
import type { Installation } from './installations.ts';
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
  { path, keys, documentIndex, configuration: known }: Installation,
  configuration: PlainMap,
): Required<Pick<SitePlan, 'changes' | 'blockers'>> {
  let text = files.get(path) ?? '';
  const style = inferFormatting([{ path, text }]);
  const added: string[] = [];
  const blockers: string[] = [];
  for (const { parent, key, value, after } of findAdditions(known ?? configuration, configuration, [])) {
    const map = nodeAt(readDocuments(text)?.[documentIndex]?.contents, ...keys, ...parent);
    const lines = writeYaml(compactStyle({ [key]: value }), style);
    if (isMap(map) && map.flow !== true) {
      text = applyEdits(text, [insertPair(text, map, lines, after)]);
      added.push([...parent, key].join('.'));
    } else {
      blockers.push([`In ${path}, under ${[...keys, ...parent].join('.')}, add:`, ...lines].join('\n'));
    }
  }
  const why = `adds ${added.join(', ')}, and keeps your existing settings`;
  return { changes: added.length === 0 ? [] : [{ path, text, why }], blockers };
}
