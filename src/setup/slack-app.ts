/** Tells a person how to create the Slack app with all its settings. */

/** The content of manifests/slack/app-manifest.yaml, which explains the settings but isn't part of the bundle. */
const manifest = {
  display_information: {
    name: 'Chatelaine',
    description: 'Manages the secrets of a GitOps cluster without being able to read them',
    long_description:
      'Request changes in Slack and approve them in Git. Chatelaine rotates secrets in Vault or OpenBao, triggers an External Secrets sync, restarts the workloads that need it, and verifies each step. It has no permission to read secrets. New values are generated inside your cluster and never pass through Slack.',
    background_color: '#2c2d30',
  },
  features: {
    app_home: { home_tab_enabled: true, messages_tab_enabled: true, messages_tab_read_only_enabled: false },
    bot_user: { display_name: 'Chatelaine', always_online: false },
    slash_commands: [
      {
        command: '/secret',
        description: 'Create, rotate and inspect secrets',
        usage_hint: 'rotate media/jellyfin api-key',
        should_escape: true,
      },
      {
        command: '/vault',
        description: 'Check the health of Vault',
        usage_hint: 'status',
        should_escape: true,
      },
    ],
    shortcuts: [
      {
        name: 'Rotate a secret',
        type: 'global',
        callback_id: 'secret_rotate',
        description: 'Generate and roll out a new value',
      },
      {
        name: 'New secret',
        type: 'global',
        callback_id: 'secret_new',
        description: 'Open a pull request for a new secret',
      },
      {
        name: 'Enter a value',
        type: 'global',
        callback_id: 'secret_set',
        description: 'Enter your own value on a one-time page',
      },
      {
        name: 'Rotate this secret',
        type: 'message',
        callback_id: 'message_secret_rotate',
        description: 'Generate and roll out a new value',
      },
      {
        name: 'Add a secret',
        type: 'message',
        callback_id: 'message_secret_new',
        description: 'Open a pull request for a new secret',
      },
      {
        name: 'Set this secret',
        type: 'message',
        callback_id: 'message_secret_set',
        description: 'Enter your own value on a one-time page',
      },
    ],
  },
  oauth_config: {
    scopes: { bot: ['commands', 'chat:write', 'users:read', 'im:write', 'app_mentions:read', 'im:history'] },
  },
  settings: {
    interactivity: { is_enabled: true },
    event_subscriptions: { bot_events: ['app_home_opened', 'app_mention', 'message.im'] },
    socket_mode_enabled: true,
    org_deploy_enabled: false,
    token_rotation_enabled: false,
  },
};

export const slackAppsUrl = 'https://api.slack.com/apps';

/**
 * The manifest is pasted, because terminals cut a link that contains it, and Slack's dialog may drop it
 * (vellum-ai/vellum-assistant#39141). It is on one line, so that a triple click selects it.
 */
export function slackAppSteps(): string {
  return [
    `To create the Slack app, open ${slackAppsUrl}, choose “Create New App” and “From a manifest”, and paste this line as JSON:`,
    JSON.stringify(manifest),
    'Then create and install the app. Slack may show both of its tokens at once, so keep that page open.',
  ].join('\n');
}
