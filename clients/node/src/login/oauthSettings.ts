/** Reads OAuth's settings, by the names of librdkafka and of Confluent's registry clients. */

import { readPem } from "./authorities";
import { SettingsError } from "../errors";
import { textOf } from "../ignored";
import { type Grant, TOKEN_RULE, type Tokens, tokensOf } from "./tokens";
import type { Settings } from "../transport";

/** How a client gets the bearer token for a Schema Registry. */
export interface BearerSettings {
  /**
   * `SASL_OAUTHBEARER_INHERIT` uses Kafka's OAuth client, `OAUTHBEARER` the client named here, and `STATIC_TOKEN`
   * sends `bearer.auth.token`.
   */
  "bearer.auth.credentials.source"?: string;
  /** A fixed token, which is never renewed. */
  "bearer.auth.token"?: string;
  /** The identity provider's token endpoint. */
  "bearer.auth.issuer.endpoint.url"?: string;
  /** The client's id at the identity provider. */
  "bearer.auth.client.id"?: string;
  /** That client's secret. */
  "bearer.auth.client.secret"?: string;
  /** The scopes that tokens are requested for, with spaces between them. */
  "bearer.auth.scope"?: string;
  /** The audience that tokens are requested for, as Auth0 needs it. */
  "bearer.auth.audience"?: string;
  /** The registry's id in Confluent Cloud, such as `lsrc-abc123`. */
  "bearer.auth.logical.cluster"?: string;
  /** The identity pool in Confluent Cloud, such as `pool-abcd`. */
  "bearer.auth.identity.pool.id"?: string;
  /** The certificate authority of the token endpoint, as PEM text. */
  "https.ca.pem"?: string;
  /** The certificate authority of the token endpoint, as a file. */
  "https.ca.location"?: string;
}
export interface Account {
  grant: Grant;
  extensions: Record<string, string>;
}
/** A registry's tokens or its fixed token, and the other headers of each request. */
export interface Bearer {
  source: Tokens | string;
  headers: Record<string, string>;
}

const SASL = "sasl.oauthbearer.";
const BEARER = "bearer.auth.";
const KAFKA_URL = `${SASL}token.endpoint.url`;
const REGISTRY_URL = `${BEARER}issuer.endpoint.url`;
const SOURCE = `${BEARER}credentials.source`;
const FIXED = `${BEARER}token`;
const POOL = `${BEARER}identity.pool.id`;
const INHERIT = "SASL_OAUTHBEARER_INHERIT";
const CLIENT = ["client.id", "client.secret", "scope", "audience"];
const TRUST = ["https.ca.pem", "https.ca.location"];
const OF_OWN_GRANT = [REGISTRY_URL, ...CLIENT.map((name) => BEARER + name), ...TRUST];
export const OAUTH_SETTINGS = [`${SASL}method`, KAFKA_URL, ...[...CLIENT, "extensions"].map((name) => SASL + name), ...TRUST];
export const BEARER_SETTINGS = [SOURCE, FIXED, ...OF_OWN_GRANT, `${BEARER}logical.cluster`, POOL];

/** The login whose tokens this client fetches; undefined if the program or librdkafka does, or nobody. */
export function accountOf(kafka: Settings): Account | undefined {
  const given = Object.keys(kafka).filter((name) => name.startsWith(SASL) && kafka[name]);
  if (!given.length || given.some((name) => !OAUTH_SETTINGS.includes(name)) || kafka["oauthbearer_token_refresh_cb"]) return undefined;
  const faults: string[] = [];
  const mechanism = textOf(kafka["sasl.mechanism"] ?? kafka["sasl.mechanisms"]) || "missing";
  if (mechanism.toUpperCase() !== "OAUTHBEARER") faults.push(`sasl.mechanism is ${mechanism}: set it to OAUTHBEARER, or remove ${given.join(", ")}`);
  const account = { extensions: extensionsOf(kafka[`${SASL}extensions`], faults), grant: grantOf(kafka, SASL, KAFKA_URL, faults) };
  if (faults.length) throw new SettingsError(faults.join("; "));
  return account;
}

/** The token for a registry; undefined if its settings ask for none. */
export function bearerOf(given: Settings, kafka: Settings, hasPassword: boolean): Bearer | undefined {
  if (!BEARER_SETTINGS.some((name) => given[name])) return undefined;
  const registry = inherited(given, kafka);
  const token = textOf(registry[FIXED]);
  const kind = textOf(registry[SOURCE]) || (token ? "STATIC_TOKEN" : "OAUTHBEARER");
  const isFixed = kind === "STATIC_TOKEN";
  if (!isFixed && kind !== "OAUTHBEARER") {
    throw new SettingsError(`${SOURCE} is ${kind}: it must be OAUTHBEARER, STATIC_TOKEN, or ${INHERIT} if Kafka has OAuth`);
  }
  const unused = (isFixed ? OF_OWN_GRANT : [FIXED]).filter((name) => registry[name]);
  if (hasPassword) unused.push("basic.auth.user.info or auth");
  const faults = unused.map((name) => `remove ${name}: the registry's login is ${kind}`);
  if (isFixed && !TOKEN_RULE.test(token)) faults.push(`${FIXED} must be the token alone, without spaces or line breaks`);
  const source = isFixed ? token : tokensOf(grantOf(registry, BEARER, REGISTRY_URL, faults));
  if (faults.length) throw new SettingsError(faults.join("; "));
  const headers = { "target-sr-cluster": textOf(registry[`${BEARER}logical.cluster`]), "confluent-identity-pool-id": textOf(registry[POOL]) };
  return { source, headers: Object.fromEntries(Object.entries(headers).filter(([, value]) => value)) };
}

function inherited(registry: Settings, kafka: Settings): Settings {
  if (registry[SOURCE] !== INHERIT || !kafka[KAFKA_URL]) return registry;
  return {
    [REGISTRY_URL]: kafka[KAFKA_URL],
    [POOL]: extensionsOf(kafka[`${SASL}extensions`], [])["identityPoolId"],
    ...Object.fromEntries(CLIENT.map((name) => [BEARER + name, kafka[SASL + name]])),
    ...Object.fromEntries(TRUST.map((name) => [name, kafka[name]])),
    ...registry,
    [SOURCE]: "OAUTHBEARER",
  };
}

function extensionsOf(given: unknown, faults: string[]): Record<string, string> {
  const text = typeof given === "object" && given ? JSON.stringify(given) : textOf(given);
  const pairs = text.split(",").map((pair) => pair.trim()).filter(Boolean);
  if (!pairs.every((pair) => /^(?!auth=)[A-Za-z]+=[!-~]+$/.test(pair))) {
    faults.push(`${SASL}extensions is ${text}: it looks like logicalCluster=lkc-1,identityPoolId=pool-1`);
  }
  return Object.fromEntries(pairs.map((pair) => [pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1)]));
}

function grantOf(settings: Settings, prefix: string, urlName: string, faults: string[]): Grant {
  const missing = [urlName, `${prefix}client.id`, `${prefix}client.secret`].filter((name) => !textOf(settings[name]));
  faults.push(...missing.map((name) => `${name} is missing, which OAuth needs`));
  const url = textOf(settings[urlName]);
  if (url && !/^https?:\/\/[^\s/@#]+(\/[^\s#]*)?$/.test(url)) {
    faults.push(`${urlName} must look like https://id.example.org/oauth/token, without a login in it`);
  }
  return {
    url,
    clientId: textOf(settings[`${prefix}client.id`]),
    secret: textOf(settings[`${prefix}client.secret`]),
    scope: textOf(settings[`${prefix}scope`]),
    audience: textOf(settings[`${prefix}audience`]),
    trust: textOf(settings["https.ca.pem"]) || authoritiesIn(textOf(settings["https.ca.location"]), faults),
  };
}

function authoritiesIn(file: string, faults: string[]): string {
  try {
    return file && file !== "probe" ? readPem(file) : "";
  } catch (error) {
    faults.push(`https.ca.location is ${file}, which cannot be read: ${(error as Error).message}`);
    return "";
  }
}
