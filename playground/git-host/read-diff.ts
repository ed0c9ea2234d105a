/** Parses `git diff` output for display. */

export interface FileShown {
  readonly path: string;
  readonly added: number;
  readonly removed: number;
  readonly lines: readonly LineShown[];
}

/** A line of a diff. The kind `place` is a hunk header. */
interface LineShown {
  readonly kind: 'place' | 'same' | 'added' | 'removed';
  readonly text: string;
}

const kinds: Readonly<Record<string, LineShown['kind']>> = {
  '@': 'place',
  ' ': 'same',
  '+': 'added',
  '-': 'removed',
};

/** Parses `git diff` output into files, each with the lines to display. */
export function readDiff(text: string): readonly FileShown[] {
  return text
    .split(/^diff --git .*\n/m)
    .slice(1)
    .map((file) => {
      const [head = '', ...parts] = file.split(/^(?=@@ )/m);
      const [, gone = '', made = ''] = /^--- (?:a\/)?(.*)\n\+\+\+ (?:b\/)?(.*)$/m.exec(head) ?? [];
      const lines = parts.join('').split('\n').flatMap(lineOf);
      const count = (kind: LineShown['kind']): number => lines.filter((line) => line.kind === kind).length;
      return {
        path: made === '/dev/null' ? gone : made,
        added: count('added'),
        removed: count('removed'),
        lines,
      };
    });
}

function lineOf(line: string): readonly LineShown[] {
  const kind = kinds[line.charAt(0)];
  if (kind === undefined) return [];
  return [{ kind, text: kind === 'place' ? line : line.slice(1) }];
}
