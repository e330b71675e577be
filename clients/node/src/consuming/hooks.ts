/** Tells the application of partitions that come and go: one `onRevoke` for each finished `onAssign`. */

import { Fatal, SettingsError } from "../errors";
import type { TopicPartition } from "../librdkafka";
import { notCallback } from "../results";
import { nameOf } from "./fetching";
import { tracked } from "./handlerCalls";
import { endsBefore } from "./stopping";

/** A partition that a consumer has got or gives up. */
export interface PartitionChange {
  topic: string;
  partition: number;
  /**
   * Whether its state must be dropped and not saved: another member may have the partition already, its topic was
   * created again, or its handler did not end in time.
   */
  lost: boolean;
}

/** The consumer waits for a promise that it returns. Its error ends the consumer, and skips no message. */
export type Hook = (partitions: PartitionChange[]) => unknown;

export interface HookOptions {
  /** Receives the partitions that the consumer has got, before any of their messages. */
  onAssign?: Hook | undefined;
  /** Receives the partitions that the consumer gives up, after their last call of the handler and before their last commit. */
  onRevoke?: Hook | undefined;
}

export const HOOK_OPTIONS = ["onAssign", "onRevoke"] as const;

/** Names a hook that cannot be called. */
export function notHooks(options: HookOptions): string | undefined {
  return HOOK_OPTIONS.map((name) => (options[name] === undefined ? undefined : notCallback(`option ${name}`, options[name]))).find(Boolean);
}

/** The hooks among a consumer's options. Like handlers, they may call `stop`. */
export function hooksOf({ onAssign, onRevoke }: HookOptions, stopped: AbortSignal): HookOptions {
  return { onAssign: onAssign && tracked(onAssign, stopped), onRevoke: onRevoke && tracked(onRevoke, stopped) };
}

/** Runs the hooks one at a time. */
export class Hooks {
  readonly #assigned = new Map<string, TopicPartition>();
  #last: Promise<unknown> = Promise.resolve();
  #hasFailed = false;

  /** A hook may take `patienceMs`. `fail` ends the consumer. */
  constructor(
    private readonly hooks: HookOptions,
    private readonly patienceMs: number,
    private readonly fail: (error: unknown) => void,
  ) {}

  /** Resolves to whether the partitions may be read. */
  assign(places: TopicPartition[]): Promise<boolean> {
    return this.#inTurn(async () => {
      if (this.#hasFailed || !(await this.#call("onAssign", places, () => false))) return false;
      for (const place of places) this.#assigned.set(nameOf(place), place);
      return true;
    });
  }

  /** Calls the hook with those of the partitions that it has not heard of yet; without `places`, of all. */
  revoke(places: TopicPartition[] | undefined, isLost: (place: TopicPartition) => boolean): Promise<void> {
    return this.#inTurn(async () => {
      const revoked = (places ?? [...this.#assigned.values()]).filter((place) => this.#assigned.delete(nameOf(place)));
      await this.#call("onRevoke", revoked, isLost);
    });
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(work);
    this.#last = result;
    return result;
  }

  async #call(name: keyof HookOptions, places: TopicPartition[], isLost: (place: TopicPartition) => boolean): Promise<boolean> {
    const hook = this.hooks[name];
    if (!hook || !places.length) return true;
    try {
      const changes = places.map((place) => ({ topic: place.topic, partition: place.partition, lost: isLost(place) }));
      changes.sort((one, other) => one.topic.localeCompare(other.topic) || one.partition - other.partition);
      if (await endsBefore(performance.now() + this.patienceMs, Promise.resolve(hook(changes)), { keepsAlive: false })) return true;
      throw new SettingsError(`${name} has not ended in ${this.patienceMs / 1000} s: make it faster, or raise max.poll.interval.ms`);
    } catch (error) {
      const cause = error instanceof Fatal ? error.cause : error;
      console.error(`${name} failed, so the consumer ends: ${String(cause)}`);
      this.#hasFailed = true;
      this.fail(cause);
      return false;
    }
  }
}
