/** The fields that describe a login at an app. Presets and users write the same ones. */

import { z } from 'zod';

/**
 * Each of these stands for a whole header, field or path segment, and is encoded for its place. `$value` is the value
 * that logs in. The others are only known while a value is changed.
 */
export type Placeholder = '$user' | '$value' | '$new' | '$adminToken' | '$realm' | '$token' | '$id' | '$kept';

function fields() {
  return z.record(z.string().min(1).max(128), z.union([z.string().max(512), z.number(), z.boolean()]));
}

function httpRequestSchema() {
  return z.strictObject({
    method: z
      .enum(['GET', 'POST', 'PUT', 'PATCH', 'DELETE'])
      .optional()
      .meta({ description: 'HTTP method (default: `GET`, or `POST` with a body)' }),
    // A URL ends up in access logs, so it can't have a placeholder for a value.
    path: z
      .string()
      .regex(
        /^\/(?:[\w.~/?&=@:%+-]|\$user|\$id|\$realm)*$/,
        'must start with /, and can’t contain a secret value',
      )
      .optional()
      .meta({ description: 'Path to append to `url`' }),
    auth: z.enum(['basic', 'bearer', 'oauth-basic', 'none']).optional().meta({
      description:
        'How to send the value in `Authorization` (default: `none` if a header or field is `$value`, `basic` with a `user`, otherwise `bearer`)',
    }),
    headers: z
      .record(z.string().regex(/^[A-Za-z][\w-]{0,63}$/), z.string().regex(/^[ -~]{1,512}$/))
      .optional()
      .meta({ description: 'Headers, such as `X-Api-Key: $value`' }),
    json: fields().optional().meta({ description: 'Fields of a JSON body, such as `username: $user`' }),
    form: fields().optional().meta({ description: 'Fields of a form body' }),
  });
}

function httpAnswersSchema() {
  return z
    .array(
      z.strictObject({
        status: z.int().min(200).max(499).meta({ description: 'HTTP status' }),
        json: fields()
          .optional()
          .meta({ description: 'Fields that the response must have, such as `result.status: active`' }),
      }),
    )
    .min(1)
    .max(10);
}

/** The fields that replace those of a preset. */
export function httpTestFields() {
  return {
    request: httpRequestSchema().optional().meta({ description: 'HTTP request that tests a value' }),
    accepted: httpAnswersSchema()
      .optional()
      .meta({ description: 'Responses that mean that the value works (default: status 200)' }),
    refused: httpAnswersSchema()
      .optional()
      .meta({ description: 'Responses that mean that the value is wrong (default: status 401)' }),
  };
}

export function changeStepSchema() {
  const field = z.string().min(1).max(128).optional();
  return httpRequestSchema().extend({
    bearer: z
      .enum(['$adminToken', '$token'])
      .optional()
      .meta({ description: 'Bearer token to send instead of a login' }),
    accepted: httpAnswersSchema()
      .optional()
      .meta({ description: 'Responses that let the change go on (default: any success)' }),
    keep: z
      .strictObject({
        id: field.meta({ description: 'Field for `$id`' }),
        token: field.meta({ description: 'Field for `$token`' }),
        kept: field.meta({ description: 'Field for `$kept`' }),
      })
      .optional()
      .meta({ description: 'Fields of the response that later requests use' }),
  });
}

export type ChangeStep = z.infer<ReturnType<typeof changeStepSchema>>;

/** Lists every field that has a `$`, so that a mistyped placeholder is found too. */
export function placeholdersIn({ path = '', bearer, headers, json, form }: ChangeStep): readonly string[] {
  const values = [headers, json, form].flatMap((each) => Object.values<unknown>(each ?? {}));
  return [bearer, ...values, ...(path.match(/\$\w+/g) ?? [])].filter(
    (each): each is string => typeof each === 'string' && each.includes('$'),
  );
}

export type HttpRequestFields = z.infer<ReturnType<typeof httpRequestSchema>>;
export type HttpAnswers = z.infer<ReturnType<typeof httpAnswersSchema>>;

export type HttpTest = Readonly<z.infer<z.ZodObject<ReturnType<typeof httpTestFields>>>>;
