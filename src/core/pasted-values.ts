/** Extracts settings from the URLs that people copy from Slack and from a browser. */

/** Matches a channel ID, or a link to the channel or to one of its messages. */
export const channelIdOrLink =
  /^(?:https:\/\/[a-z0-9.-]+\/(?:archives|client\/[TE][A-Z0-9]+)\/)?([CG][A-Z0-9]{2,20})(?:[/?].*)?$/;

export const channelRequirement =
  'must be a Slack channel ID (C…) or link, because the bot can’t look up channel names';

export function channelIdOf(text: string): string | undefined {
  return channelIdOrLink.exec(text)?.[1];
}

/**
 * Removes the path of Vault's web UI (`/ui/…`) or of its API (`/v1`). Any other path may belong to a reverse proxy, and
 * is kept.
 */
export function withoutVaultUiPath(url: string): string {
  return url.replace(/^(https?:\/\/[^/?#]+)\/(?:ui(?:[/?#].*)?|v1\/?)$/i, '$1');
}

/** Whether a URL from Vault's web UI selects a namespace, which would be lost along with the path. */
export function selectsVaultNamespace(url: string): boolean {
  return /[?&]namespace=[^&#]/.test(url);
}
