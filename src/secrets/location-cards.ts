/** The questions that are asked before a key is rotated for the first time. Each answer is a command. */
import { type Card, capitalise } from '../core/card.ts';
import { type Location, locations, locationWords } from './locations.ts';

/** `rotate` is the command that the user typed, with its keys and flags. */
export function locationQuestion(target: string, unknown: readonly string[], rotate: string): Card {
  return {
    state: 'info',
    title: `Before rotating ${target}: where else is ${unknown.join(', ')} stored?`,
    lines: [
      'An app’s own API key is usually the first option, because the app reads the new value from its Secret. A database password is the second, because changing it only in Vault would lock the app out.',
      'If the app encrypts stored data with this value or keeps its own copy, choose the last answer. Rotating it could make that data unreadable.',
      'Nothing changed yet. Your answer is saved with the secret.',
    ],
    actions: locations.map((location) =>
      location === 'vault-only'
        ? {
            label: `${capitalise(locationWords[location])}: rotate`,
            command: `${rotate} --location ${location}`,
            style: 'primary' as const,
          }
        : { label: capitalise(locationWords[location]), command: policyCommand(target, unknown, location) },
    ),
  };
}

export interface EncryptionKeyQuestion {
  readonly target: string;
  readonly names: readonly string[];
  /** Whether the keys are marked as encryption keys, rather than suspected. */
  readonly isMarked: boolean;
  /** The command that confirms they are not. */
  readonly confirmCommand: string;
}

export function encryptionKeyQuestion({
  target,
  names,
  isMarked,
  confirmCommand,
}: EncryptionKeyQuestion): Card {
  return {
    state: 'warning',
    title: `Does ${target} encrypt stored data with ${names.join(', ')}?`,
    lines: [
      `${isMarked ? 'It is marked as an encryption key' : 'Its name or the workload’s image suggests that it does'}. Rotating an encryption key, salt or backup passphrase makes existing data unreadable, even if only the app has the value.`,
      'Nothing changed. Your answer is saved with the secret.',
    ],
    actions: [
      {
        label: 'Mark as encryption key',
        command: policyCommand(target, names, 'encryption-key'),
        style: 'primary',
      },
      { label: 'Confirm that no data depends on it', command: confirmCommand, style: 'danger' },
    ],
  };
}

export function policyCommand(target: string, names: readonly string[], location: Location): string {
  return `secret policy ${target} ${names.join(' ')} --location ${location}`;
}
