/** What comes of one call of the handler. */

export interface Failure {
  error: unknown;
  isOutage: boolean;
  /** The error that makes it an outage. */
  outage: unknown;
  /** The index of the record that could not be decoded; undefined if the handler failed. */
  unread: number | undefined;
}

/** Undefined if it has worked. */
export type Attempt = Failure | undefined | Promise<Failure | undefined>;
