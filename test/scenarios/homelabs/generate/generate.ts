/** Draws homelabs from a seed. */

import { seededRandom } from '../../../support/seeded-random.ts';
import {
  type App,
  type Homelab,
  lastParts,
  normalize,
  parts,
  variants,
  weightsWithLeak,
} from './variants.ts';

/** The apps of one homelab come from one row. No name contains another, so that a message can be searched for it. */
const names = [
  ['radarr', 'lidarr', 'sonarr'],
  ['komga', 'kometa', 'mealie'],
  ['wiki', 'paperless', 'grafana'],
];

export function drawsOf(series: string) {
  const bytes = seededRandom(series);
  const below = (limit: number): number => (Buffer.from(bytes(4)).readUInt32BE() / 2 ** 32) * limit;
  const draw = (weights: Readonly<Record<string, number>>): string | undefined => {
    let left = below(Object.values(weights).reduce((sum, weight) => sum + weight));
    return Object.entries(weights).find(([, weight]) => {
      left -= weight;
      return left < 0;
    })?.[0];
  };
  return { below, draw };
}

/** Returns the homelab at this index of the seed's series. It has one to three apps. */
export function generateHomelab(seed: number, index: number): Homelab {
  const { below, draw } = drawsOf(`homelab ${seed} ${index}`);
  const { draw: drawLast } = drawsOf(`last command ${seed} ${index}`);
  const row = names[Math.floor(below(names.length))] ?? [];
  const apps = row.slice(0, 1 + Math.floor(below(row.length))).map((name) => {
    const shape = Object.fromEntries(
      parts.map((part) => [part, (lastParts.includes(part) ? drawLast : draw)(variants[part])]),
    );
    if (shape.action === 'leaked')
      for (const [part, weights] of Object.entries(weightsWithLeak)) shape[part] = draw(weights);
    return normalize({ name, ...shape } as App);
  });
  return { namespace: namespaceOf(index), apps };
}

/** Returns the first homelabs of the seed's series that together have at least this many apps. */
export function generateHomelabs(seed: number, apps: number): readonly Homelab[] {
  const homelabs: Homelab[] = [];
  for (let count = 0; count < apps; count += homelabs.at(-1)?.apps.length ?? 0)
    homelabs.push(generateHomelab(seed, homelabs.length));
  return homelabs;
}

export function namespaceOf(index: number): string {
  return `lab${String(index).padStart(4, '0')}`;
}
