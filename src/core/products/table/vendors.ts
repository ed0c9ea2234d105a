/** The table's rows for services that issue their own credentials. */

import type { Product } from '../product.ts';

function vendor(name: string, page?: string, url?: string, more?: Partial<Product>): Product {
  return { name, isVendor: true, tokens: page === undefined ? undefined : { page, url }, ...more };
}

/** A row's link must lead to the page that the vendor's documentation names. */
const withPages: readonly Product[] = [
  vendor('GitHub', 'Settings → Developer settings', 'https://github.com/settings/apps', {
    aliases: 'GH GHCR',
    keys: { issued: 'PRIVATE_KEY APP_PRIVATE_KEY APP_KEY PEM_KEY' },
    loginToken: {
      type: 'github',
      name: /(?:^|_)(?:GH|GITHUB)_(?:COM_)?(?:(?:API_|(?:PERSONAL_)?ACCESS_)?TOKEN|PAT)$/,
    },
  }),
  vendor(
    'Cloudflare Tunnel',
    'Networking → Tunnels → Rotate token',
    'https://dash.cloudflare.com/?to=/:account/tunnels',
    {
      aliases: 'CLOUDFLARED CF_TUNNEL',
      image: /(?:^|\/)cloudflared$/,
      keys: { issued: 'TUNNEL_TOKEN TUNNEL_SECRET TUNNEL_CRED_CONTENTS' },
    },
  ),
  vendor('Cloudflare', 'My Profile → API Tokens', 'https://dash.cloudflare.com/profile/api-tokens', {
    aliases: 'CF',
    loginToken: { type: 'cloudflare', name: /(?:^|_)(?:CF|CLOUDFLARE)_(?:(?:DNS|ZONE)_)?(?:API_)?TOKEN$/ },
  }),
  vendor('Slack', 'Your Apps', 'https://api.slack.com/apps', {
    loginToken: { type: 'slack', name: /(?:^|_)SLACK_(?:BOT_|API_)?TOKEN$/ },
  }),
  // This is the site US1. For another, set `--renew-url`.
  vendor(
    'Datadog',
    'Organization Settings → API Keys or Application Keys',
    'https://app.datadoghq.com/organization-settings/api-keys',
    {
      image: /datadog(?:hq)?\/(?:cluster-)?agent$/,
      keys: {
        issued: 'APP_KEY DD_APP_KEY DD_API_KEY',
        own: 'CLUSTER_AGENT_TOKEN DD_CLUSTER_AGENT_AUTH_TOKEN',
        sources: ['DataDog/datadog-agent:pkg/api/security/security.go'],
      },
    },
  ),
  vendor(
    'Discord',
    'the Developer Portal, or for a webhook Server Settings → Integrations',
    'https://discord.com/developers/applications',
  ),
  vendor('Telegram', 'a chat with BotFather', 'https://t.me/botfather'),
  vendor('Pushover', 'Your Applications', 'https://pushover.net/'),
  vendor('OpenAI', 'API keys', 'https://platform.openai.com/api-keys'),
  vendor('Anthropic', 'Settings → API keys', 'https://platform.claude.com/settings/keys'),
  vendor('OpenRouter', 'Settings → API Keys', 'https://openrouter.ai/settings/keys'),
  vendor('Gemini', 'Google AI Studio → API keys', 'https://aistudio.google.com/apikey'),
  vendor('Hugging Face', 'Settings → Access Tokens', 'https://huggingface.co/settings/tokens', {
    aliases: 'HF',
  }),
  vendor('Google', 'APIs & Services → Credentials', 'https://console.cloud.google.com/apis/credentials', {
    aliases: 'GCP YOUTUBE',
  }),
  vendor('Amazon Web Services', 'IAM → Users → Security credentials', 'https://console.aws.amazon.com/iam/', {
    // Every S3 client calls its key `AWS_SECRET_ACCESS_KEY`, whichever server issued it.
    aliases: 'ROUTE53 SES',
  }),
  vendor('Tailscale', 'Settings → Keys', 'https://login.tailscale.com/admin/settings/keys', {
    aliases: 'TS',
  }),
  vendor('Backblaze', 'Application Keys', 'https://secure.backblaze.com/app_keys.htm', {
    aliases: 'B2',
    keys: { issued: 'APP_KEY' },
  }),
  vendor('DigitalOcean', 'API → Tokens', 'https://cloud.digitalocean.com/account/api/tokens'),
  vendor(
    'Docker Hub',
    'Account settings → Personal access tokens',
    'https://app.docker.com/settings/personal-access-tokens',
  ),
  vendor('Spotify', 'the developer dashboard', 'https://developer.spotify.com/dashboard'),
  vendor('Last.fm', 'API accounts', 'https://www.last.fm/api/accounts'),
  vendor('TMDB', 'Settings → API', 'https://www.themoviedb.org/settings/api'),
  vendor('Stripe', 'Developers → API keys', 'https://dashboard.stripe.com/apikeys'),
  vendor('Hetzner', 'your project → Security → API tokens', undefined, { aliases: 'HCLOUD' }),
  vendor('MaxMind', 'Manage License Keys', undefined, { aliases: 'GEOIP GEOIPUPDATE GEOLITE' }),
  vendor('Plex', undefined, undefined, { keys: { issued: 'CLAIM' } }),
  vendor('your VPN provider', undefined, undefined, {
    aliases: 'WIREGUARD WG OPENVPN VPN MULLVAD NORDVPN PROTONVPN AIRVPN PIA SURFSHARK',
    keys: { issued: 'PRIVATE_KEY PRESHARED_KEY' },
  }),
  vendor('your mail provider', undefined, undefined, { aliases: 'SMTP IMAP GMAIL' }),
];

const others = `1Password, Akismet, Azure, Bitwarden, Brave, Brevo, Civitai, DeepL, DeepSeek, deSEC, Discogs, Doppler, Dropbox,
  DuckDNS, ElevenLabs, Fastmail, Gandi, Giphy, GoDaddy, Groq, Hardcover, IGDB, Linode, Mailgun, Mailjet, Mapbox, MDBList,
  Mistral, Namecheap, New Relic, NextDNS, ngrok, Notifiarr, Notion, OMDb, OpenSubtitles, OpenWeather, OpenWeatherMap, Opsgenie,
  OVH, PagerDuty, Perplexity, Porkbun, Postmark, Pushbullet, Reddit, Resend, Scaleway, SendGrid, SMTP2GO, Steam, SteamGridDB,
  Strava, Tavily, Trakt, TVDB, Twilio, Twitch, Wasabi, ZeroSSL`;

export const vendors: readonly Product[] = [
  ...withPages,
  ...others.split(/,\s+/).map((name) => vendor(name)),
];
