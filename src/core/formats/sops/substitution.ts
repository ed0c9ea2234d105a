/** Describes what Flux does to a decrypted value under `stringData`, if its Kustomization substitutes variables. */

export const substituteAnnotation = 'kustomize.toolkit.fluxcd.io/substitute';

/** `$$` becomes `$`, and `${…}` a variable's value (fluxcd/pkg/envsubst 1.7). It is also valid in jq. */
export const substitutedText = /[$][${]/;

/** Follows "or". */
export const substitutionRemedy = `annotate the Secret with \`${substituteAnnotation}: disabled\``;
