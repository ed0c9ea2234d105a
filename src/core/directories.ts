/** Compares paths in a Git repository. */

/** Whether a path is this directory, or is under it. */
export function isInside(folder: string, path: string): boolean {
  return folder === '' || `${path}/`.startsWith(`${folder}/`);
}
