/** What a handler throws to say where its message belongs. Anything else is tried again first. */

class Named extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
  }
}

/** The content breaks a rule: at once a dead letter of the class `validation_error`. */
export class InvalidMessage extends Named {}

/** The message is fine and its work can never succeed: at once one of the class `processing_error`. */
export class Unprocessable extends Named {}

/** What the handler needs is away: the message waits for it, and an outage makes no dead letters. */
export class Unavailable extends Named {}

/** A table has not caught up, or has fallen behind. A handler's message waits for it without a limit. */
export class StaleTable extends Unavailable {}

/** No schema explains the bytes: at once a dead letter of the class `poison`. */
export class Unreadable extends Named {}

/** The registry did not do what it was asked. `code` is its own error code, if it gave one. */
export class RegistryError extends Named {
  constructor(
    message: string,
    readonly code?: number,
    /** Of HTTP, if it answered. */
    readonly status?: number,
  ) {
    super(message);
  }
}

/** An operator must act: a setting or login is wrong, or a topic or a right is missing. */
export class SettingsError extends Named {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    // Whoever runs a program that does not catch it needs the sentence, and no page of the program's functions.
    this.stack = `${this.name}: ${message}`;
  }
}

/** A table reads no more. If a handler throws this, its consumer ends, and the message is read again. */
export class BrokenTable extends SettingsError {}

/** Ends the consumer with its cause, and leaves the message unprocessed. */
export class Fatal extends Error {
  constructor(override readonly cause: SettingsError) {
    super(cause.message);
  }
}
