/**
 * Maps the commands, flags and buttons of earlier releases to their current equivalents. Scripts and old Slack
 * messages still use them, so no entry is ever removed. The help doesn't list them.
 */

const commands: ReadonlyMap<string, string> = new Map([['vault attest', 'vault confirm']]);

/** A flag's current name, and the current name of each value that was renamed with it. */
export interface RenamedFlag {
  readonly name: string;
  readonly values: ReadonlyMap<string, string>;
}

const nature: RenamedFlag = {
  name: 'location',
  values: new Map([
    ['self-contained', 'vault-only'],
    ['two-sided', 'shared'],
  ]),
};

const flags: ReadonlyMap<string, RenamedFlag> = new Map([
  ['secret rotate --nature', nature],
  ['secret policy --nature', nature],
]);

/**
 * Buttons whose command does more today than when they were posted, with the flag that limits it to what it did then.
 * A sync used to restart nothing. New buttons must not use these labels.
 */
const buttons = [
  { label: 'Sync now', command: 'secret sync', flag: '--no-restart' },
  { label: 'Sync again', command: 'secret sync', flag: '--no-restart' },
] as const;

/** Returns the name unchanged unless the command was renamed. */
export function currentCommandName(name: string): string {
  return commands.get(name) ?? name;
}

/** Looks up a renamed flag. Pass `flag` without its dashes. */
export function findRenamedFlag(command: string, flag: string): RenamedFlag | undefined {
  return flags.get(`${command} --${flag}`);
}

/** The command line to run when a button with this label and command line is pressed. */
export function currentButtonCommand(label: string | undefined, line: string): string {
  const old = buttons.find((each) => each.label === label && line.startsWith(`${each.command} `));
  return old === undefined ? line : `${line} ${old.flag}`;
}
