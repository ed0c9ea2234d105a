/** The port for SOPS encryption. */

import type { Namespace, ResourceName } from '../names/names.ts';
import type { SecretValues } from './vault.ts';

/**
 * Produces SOPS files according to the repository's own rules. It needs only public keys: any private key that it
 * finds is rejected and treated as exposed. It does no I/O: callers read the files from Git and write them back.
 */
export interface Encrypter {
  /**
   * Returns the first creation rule that matches a path, as the `sops` CLI does. Safe to repeat. Throws
   * sops-rules-unreadable if the file isn't a valid `.sops.yaml`, sops-no-rule if no rule matches, sops-rule-unusable
   * if the matching rule needs more than age recipients, and age-key-exposed if the file contains a private key (the
   * error contains no part of the key).
   */
  ruleFor(rules: SopsRules, path: string): EncryptionRule;

  /**
   * Returns the text of a `*.sops.yaml` file that holds the Secret, encrypted according to the rule. The text differs
   * each time. Throws sops-left-clear if the rule would leave a value unencrypted, and age-key-exposed if a label or
   * the Secret's type contains a private key.
   */
  encryptSecret(secret: PlainSecret, rule: EncryptionRule): Promise<string>;

  /** Says why `replaceValues` can't replace these keys in an encrypted file. Undefined if it can. */
  findObstacle(
    text: string,
    keys: readonly string[],
    rule: Pick<EncryptionRule, 'recipients'>,
  ): EditObstacle | undefined;

  /**
   * Returns the file's text with new values and a new data key. Nothing else in it changes. Call `findObstacle` first.
   * Throws sops-document if a value is empty, or if Flux would corrupt it.
   */
  replaceValues(text: string, replacement: ReplacedValues, rule: EncryptionRule): Promise<string>;
}

export interface ReplacedValues {
  readonly values: SecretValues;
  /** Whether Flux substitutes variables in the file, which it does after decrypting it. */
  readonly substituted: boolean;
}

/** Why only someone who can decrypt a file can change it. */
export const editObstacles = [
  'other-values',
  'encrypted-comments',
  'other-keys',
  'key-groups',
  'recipients-differ',
  'format',
] as const;

export type EditObstacle = (typeof editObstacles)[number];

/** The repository's `.sops.yaml`. */
export interface SopsRules {
  /** The file's path in the repository. Rules are matched against paths relative to its directory. */
  readonly path: string;
  readonly text: string;
}

/** A validated creation rule. */
export interface EncryptionRule {
  /** Describes the rule for messages, for example `creation_rules[1] of .sops.yaml (path_regex ^kubernetes/)`. */
  readonly name: string;
  /** At least one, in the file's order. Any one recipient can decrypt the file. */
  readonly recipients: readonly string[];
  readonly selection: Selection;
  readonly macOnlyEncrypted: boolean;
  /** Spaces per level of YAML. */
  readonly indent: number;
}

/** Selects the values to encrypt. A pattern is an unanchored RE2 expression; a suffix is matched against YAML keys. */
export interface Selection {
  readonly by: SelectionKind;
  readonly pattern: string;
}

/**
 * The SOPS options that select which values to encrypt, as they are named in `.sops.yaml` and in the encrypted file.
 * A file uses only one of them.
 */
export const selectionKinds = [
  'unencrypted_suffix',
  'encrypted_suffix',
  'unencrypted_regex',
  'encrypted_regex',
  'unencrypted_comment_regex',
  'encrypted_comment_regex',
] as const;

export type SelectionKind = (typeof selectionKinds)[number];

/**
 * A Kubernetes Secret before encryption. Its values become `stringData`, or `data` if it is `substituted`.
 */
export interface PlainSecret {
  readonly name: ResourceName;
  /** Left out if a Flux Kustomization sets it. */
  readonly namespace?: Namespace;
  /**
   * Whether Flux substitutes variables in this file. It does so after decryption, so values are affected too unless
   * they are base64-encoded.
   */
  readonly substituted?: boolean;
  /** `Opaque`, `kubernetes.io/ssh-auth` … */
  readonly type: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly values: SecretValues;
}
