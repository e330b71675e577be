/** Gives one of librdkafka's clients its tokens, and tells a wrong login from an outage of the identity provider. */

import { SettingsError } from "../errors";
import { type Account, OAUTH_SETTINGS } from "./oauthSettings";
import { MARGIN_MS, RETRY_MS, type Tokens, tokensOf } from "./tokens";
import type { Settings } from "../transport";

/** How long after a time without a token the brokers' refusals may still be due to it. */
const SETTLING_MS = 15_000;
/** Stands in for a moment where there is no valid token: after an error, librdkafka would not ask again for 10 s. */
const NO_TOKEN = "none";

/** `lifetime` is the time of expiry. */
type SetToken = (error: null, token: { tokenValue: string; lifetime: number; principal: string; extensions: object }) => void;

export class TokenLogin {
  /** Hears of problems while the client runs. */
  listener: { warn: (text: string) => void; fail: (error: Error) => void } | undefined;
  readonly #account: Account;
  readonly #tokens: Tokens;
  #expires: number | undefined;
  #settled = 0;
  #logged = "";

  constructor(account: Account) {
    this.#account = account;
    this.#tokens = tokensOf(account.grant);
  }

  /** A client's settings with this login's callback in the place of OAuth's settings. */
  settings(kafka: Settings): Settings {
    const others = Object.entries(kafka).filter(([name]) => !OAUTH_SETTINGS.includes(name));
    const refresh = (_config: string, set: SetToken): void => {
      this.#refresh(set).catch((error: Error) => this.listener?.warn(`librdkafka took no token: ${error.message}`));
    };
    return { ...Object.fromEntries(others), oauthbearer_token_refresh_cb: refresh };
  }

  /** The error for a failed login, which librdkafka has logged as `line`; undefined if an outage explains it. */
  refusal(brokers: string, line: string): SettingsError | undefined {
    const isValid = this.#settled <= Date.now() && Date.now() < (this.#expires ?? 0) - MARGIN_MS;
    if (!isValid || this.#tokens.failure) return undefined;
    this.#tokens.renewEarly();
    const extensions = Object.keys(this.#account.extensions).join(", ");
    const more = extensions && `. Also check the extensions ${extensions}`;
    return new SettingsError(`Kafka at ${brokers} ${this.#tokens.refusal()}${more}${line && ` (${line})`}`);
  }

  async #refresh(set: SetToken): Promise<void> {
    let tokenValue = NO_TOKEN;
    let problem: string;
    try {
      const token = await this.#tokens.get();
      if (this.#expires !== undefined && this.#expires - MARGIN_MS < Date.now()) this.#settled = Date.now() + SETTLING_MS;
      this.#expires = token.expires;
      tokenValue = token.text;
      problem = this.#tokens.failure?.message ?? "";
    } catch (error) {
      if (error instanceof SettingsError) return this.listener?.fail(error);
      this.#expires = 0;
      problem = (error as Error).message;
    }
    if (!this.listener) return; // the client has been stopped meanwhile
    if (problem && problem !== this.#logged) this.listener.warn(`no new token: ${problem}`);
    this.#logged = problem;
    const lifetime = Math.floor(problem ? Date.now() + RETRY_MS : this.#expires);
    set(null, { tokenValue, lifetime, principal: this.#account.grant.clientId, extensions: this.#account.extensions });
  }
}
