/** Writes the commands that replace a test app's value without asking a question. */

export function rotate({ id }: { readonly id: string }): string {
  return `/secret rotate ${id} TOKEN --location vault-only`;
}

/** Leaves a value in place even if it breaks the app. */
export function rotateWithoutRollback(app: { readonly id: string }): string {
  return `${rotate(app)} --no-rollback`;
}

export function leaked({ id }: { readonly id: string }): string {
  return `/secret leaked ${id} --location vault-only --confirm`;
}
