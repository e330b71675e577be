/** What the clients need of a schema language. Each is one module; nothing else asks which one a schema has. */

import { InvalidMessage, RegistryError } from "./errors";
import type { Registered } from "./registry";

/** Bytes before a message's data: a zero, and the schema's id. */
export const HEADER = 5;

/** The names of the members that were left out of each object. */
export type Dropped = Map<object, Set<string>>;

/** Reads and writes the messages of one schema. */
export interface Coder {
  readonly id: number;
  /** The full name of the Protobuf message that it writes. */
  readonly message?: string | undefined;
  /** Throws a Mismatch if the reader cannot read it, an InvalidMessage if it breaks its own schema's rules. */
  read(bytes: Buffer, reader: this): unknown;
  /** Throws an InvalidMessage that names each field that does not fit. With `dropped`, it may leave out unknown members, and notes them there. */
  write(value: unknown, dropped?: Dropped): Buffer;
  /** Why consumers with another version would not get what this one has written; empty if they would. */
  unreadableBy(reader: this, bytes: Buffer): string;
  /** The same for two schemas with the same content, however a registry has spelled them. */
  fingerprint(): string;
  /** Only where equal keys get equal bytes. A key that is not given is taken from the value's fields. */
  writeKey?(key: unknown, value: unknown): Buffer;
  /** What `write` has written, with its fields under the names that the schema has for them. */
  members?(bytes: Buffer): unknown;
  /** Decodes a message by the schema of generated code. */
  readAs?(bytes: Buffer, generated: unknown): unknown;
}

/** A registered schema, and what a language needs to use it. */
export interface Source extends Registered {
  /** What its messages begin with. */
  header: Buffer;
  /** The schemas that it refers to by name, each after its own references. */
  shared: Map<string, string>;
  /** Whether dates and times are read as Dates. */
  isLogical: boolean;
  /** Whether values have only the reader's fields. Otherwise they keep those that only the writer has. */
  isExact?: boolean;
  /** The full name of the stream's Protobuf message, if it is known; empty for the first. */
  message?: string;
  /** For the newest schema of a stream: whether a subject names this message as the stream's. */
  isChosen?: ((message: string) => Promise<boolean>) | undefined;
}

/** The reader's schema cannot read a value of the writer's. */
export class Mismatch extends Error {}

/** A refusal of a value with a member that the schema lacks: a newer version may have it. */
export class UnknownMember extends InvalidMessage {
  override name = "InvalidMessage";
}

/** Why `read` fails; empty if it does not. */
export function failureOf(read: () => unknown): string {
  try {
    read();
    return "";
  } catch (error) {
    return (error as Error).message;
  }
}

/** This program cannot use a stream's schema. Its messages wait, as when the registry is away. */
export class Unusable extends RegistryError {}

/** The registry has only the source of a schema, which takes a compiler. */
export class OnlySource extends Unusable {}

/** This client cannot compile a schema. Waiting would not help, so a consumer of its stream ends. */
export class Uncompilable extends Unusable {
  constructor(readonly reason: string) {
    super(`${reason}. No message is at fault: see docs/reference/clients.md#schemas-that-a-client-cannot-compile`);
  }
}

export function needing<Module>(name: string, load: () => Module): Module {
  try {
    return load();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "MODULE_NOT_FOUND") throw error;
    throw new Unusable(`the stream's schema needs the package ${name}: run \`npm install ${name}\``);
  }
}
