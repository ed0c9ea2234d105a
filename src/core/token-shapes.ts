/**
 * Checks the shape of a token before it is sent to its service. Threat: the clipboard still holds a Vault token or a
 * password, which the service would receive.
 */

export const slackTokens = {
  bot: { name: 'bot token', prefix: 'xoxb-' },
  app: { name: 'app-level token', prefix: 'xapp-' },
} as const;

export type SlackTokenKind = keyof typeof slackTokens;

/** Returns undefined if the text may be sent to Slack. The problem never quotes the text. */
export function findWrongSlackShape(kind: SlackTokenKind, text: string): string | undefined {
  const { name, prefix } = slackTokens[kind];
  if (text.startsWith(prefix) && /^[\w.-]{10,500}$/.test(text)) return undefined;
  const other = Object.values(slackTokens).find(
    (each) => each.prefix !== prefix && text.startsWith(each.prefix),
  );
  const needed = `the ${name} must be a single word that starts with ${prefix}`;
  return other === undefined ? needed : `that is the ${other.name}, and ${needed}`;
}

const gitTokens = {
  // GitHub's tokens had no prefix until 2021, and those still work.
  github: {
    shape: /^(?:(?:gh[pous]_|github_pat_)[\w.-]+|[0-9a-f]{40})$/,
    needed: 'a GitHub token must be a single word that starts with github_pat_ or ghp_',
  },
  gitea: { shape: /^[0-9a-f]{40}$/, needed: 'a Gitea or Forgejo token must have 40 hexadecimal digits' },
} as const;

/** Returns undefined if the text may be sent to the Git host. The problem never quotes the text. */
export function findWrongGitShape(host: keyof typeof gitTokens, text: string): string | undefined {
  const { shape, needed } = gitTokens[host];
  return shape.test(text) ? undefined : needed;
}
