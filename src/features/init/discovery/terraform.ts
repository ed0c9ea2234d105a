/** Finds the Vault paths that a repository's Terraform files write. */

interface WrittenPath {
  readonly file: string;
  /** Whether the resource writes this path. */
  matches(mount: string, path: string): boolean;
}

export const terraformFileName = /\.(?:tf|tofu)$/;

const resource = /^resource\s+"vault_(kv_secret_v2|kv_secret|generic_secret)"[^\n]*\n(.*?)^\}/gms;

export function findWrittenPaths(files: ReadonlyMap<string, string>): readonly WrittenPath[] {
  return [...files].flatMap(([file, text]) =>
    [...text.matchAll(resource)].flatMap(([, kind, body = '']): readonly WrittenPath[] => {
      const attribute = (name: string): string | undefined =>
        new RegExp(String.raw`^[ \t]*${name}\s*=\s*"(.{1,300})"`, 'm').exec(body)?.[1];
      const name = attribute(kind === 'kv_secret_v2' ? 'name' : 'path');
      if (name === undefined || /ignore_changes\s*=\s*(?:all|\[[^\]]{0,200}data_json)/.test(body)) return [];
      const pattern = kind === 'kv_secret_v2' ? `${attribute('mount') ?? '${}'}/${name}` : name;
      // An expression may stand for any text, so a name that is only an expression shows nothing.
      if (name.replace(/\$\{[^}]*\}|\//g, '') === '') return [];
      const pieces = pattern.split(/\$\{[^}]*\}/);
      return [{ file, matches: (mount, path) => hasPieces(`${mount}/${path}`, pieces) }];
    }),
  );
}

/** Whether the text is these pieces, with anything between them. */
function hasPieces(text: string, [first = '', ...rest]: readonly string[]): boolean {
  const last = rest.pop();
  if (last === undefined) return text === first;
  let at = first.length;
  for (const piece of rest) {
    const found = text.indexOf(piece, at);
    if (found < 0) return false;
    at = found + piece.length;
  }
  return text.startsWith(first) && text.slice(at).endsWith(last);
}
