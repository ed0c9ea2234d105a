/** Draws the histories of one SOPS file from a seed. */

import { drawsOf } from './generate.ts';

const names = { 'secret.sops.yaml': 1, 'secret.yaml': 1 };

/** With `close`, the owner tries to close the leak, whatever the file has. */
const moves = {
  replace: 3,
  'replace [the app crashes]': 4,
  'replace [reverted]': 3,
  leaked: 2,
  close: 4,
  undo: 1,
  remove: 1,
} as const;

export type FileMove = keyof typeof moves;

export interface FileHistory {
  readonly name: string;
  readonly moves: readonly FileMove[];
}

export function generateFileHistories(seed: number, count: number): readonly FileHistory[] {
  return Array.from({ length: count }, (_, index) => {
    const { below, draw } = drawsOf(`file history ${seed} ${index}`);
    const drawn: FileMove[] = below(2) < 1 ? ['leaked'] : [];
    const length = drawn.length + 2;
    while (drawn.length < length) {
      const isAfterCrash = drawn.at(-1) === 'replace [the app crashes]';
      const move = isAfterCrash && below(3) < 2 ? 'undo' : (draw(moves) as FileMove);
      if (drawn.includes('remove')) drawn.push('close');
      else if (move !== 'close' || drawn.includes('leaked')) drawn.push(move);
    }
    return { name: draw(names), moves: drawn };
  });
}

export function describeFileHistory({ name, moves: all }: FileHistory): string {
  return [name, ...all].join('; ');
}
