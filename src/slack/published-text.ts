/** Compares a text that the bot sent with the text that Slack returns for a published message. */

/** Slack replaces emoji with their codes. These are the emoji that show a card's state. */
const emojiByCode: Readonly<Record<string, string>> = {
  ':arrows_counterclockwise:': '🔄',
  ':hourglass_flowing_sand:': '⏳',
  ':white_check_mark:': '✅',
  ':large_orange_circle:': '🟠',
  ':red_circle:': '🔴',
};

/**
 * Whether Slack's copy of a message has the text that the bot sent. Slack alters some punctuation, so only letters,
 * digits and emoji are compared. An emoji that isn't in `emojiByCode` makes the texts differ, which only causes one
 * unnecessary edit.
 */
export function isSameText(sent: string, published: string): boolean {
  return normalise(sent) === normalise(published);
}

function normalise(text: string): string {
  return Object.entries(emojiByCode)
    .reduce((result, [code, emoji]) => result.replaceAll(code, emoji), text)
    .replace(/[^\p{L}\p{N}\p{Extended_Pictographic}]+/gu, '');
}
