/** Compiles the schemas of a handle, and finds them in a registry. */

import { coderOf, headerOf } from "./coders";
import { SettingsError } from "./errors";
import { type Coder, Uncompilable, Unusable } from "./language";
import { streamOf } from "./letters";
import type { Registered, Schemas } from "./registry";
import type { SchemaDefinition, StreamHandle } from "./streamHandle";

export type Part = "value" | "key";

/** A handle's schema for values or keys; undefined if it has none. Only a writer needs the schema's id. */
export function coderOfHandle(handle: StreamHandle, part: Part, id = 0): Coder | undefined {
  const definition = handle.definition[part];
  if (!definition) return undefined;
  const { type, schema, message = "", references = [] } = definition;
  const shared = new Map(references.map((reference) => [reference.name, reference.schema]));
  try {
    // With `message`, no language has to wait.
    return coderOf({ id, header: headerOf(id), schemaType: type, schema, shared, message, isLogical: true, isExact: true }) as Coder;
  } catch (error) {
    if (error instanceof Unusable) throw error;
    throw new Uncompilable(`the ${part} schema in the handle of ${handle.name} cannot be used: ${String(error)}`);
  }
}

/**
 * The same for a producer, with the id of the highest version that has this content: a registry's version numbers
 * need not be the catalogue's. `compile` gives nothing for a version that this client cannot use.
 */
export async function registeredCoder(
  handle: StreamHandle,
  part: Part,
  registry: Schemas,
  compile: (registered: Registered, definition: SchemaDefinition) => Promise<Coder | undefined>,
): Promise<Coder | undefined> {
  const definition = handle.definition[part];
  if (!definition) return undefined;
  if (registry.idOf) return coderOfHandle(handle, part, registry.idOf(definition));
  const subject = `${streamOf(handle.name)}-${part}`;
  const wanted = coderOfHandle(handle, part)?.fingerprint();
  for await (const registered of highestFirst(registry, subject)) {
    if ((registered.schemaType ?? "AVRO") !== definition.type) continue;
    if ((await compile(registered, definition))?.fingerprint() === wanted) return coderOfHandle(handle, part, registered.id);
  }
  throw new SettingsError(
    `the registry has no version of ${subject} with the schema of this build (version ${handle.version} of ${handle.name} in the catalogue). ` +
      "Deploy the catalogue with `pulumi up` first. If that version was deleted or never deployed, run `messaging generate` again",
  );
}

async function* highestFirst(registry: Schemas, subject: string): AsyncGenerator<Registered> {
  const latest = await registry.version(subject, "latest");
  if (!latest) return;
  yield latest;
  for (const number of (await registry.versions(subject)).sort((one, other) => other - one)) {
    const registered = number === latest.version ? undefined : await registry.version(subject, number);
    if (registered) yield registered;
  }
}
