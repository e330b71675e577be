/** Checks the messages of generated code before the library writes them. */

import type { DescMessage, Message } from "@bufbuild/protobuf";

import { UnknownField } from "./writer";

/** Refuses a message of generated code that has another type, or fields that would be dropped. */
export function checkGenerated(type: DescMessage, message: Message): void {
  if (message.$typeName !== type.typeName) throw new Error(`the message is a ${message.$typeName}, and the stream takes ${type.typeName}`);
  for (const [name, part] of Object.entries(message as Record<string, any>)) {
    const member = type.members.find(({ localName }) => localName === name);
    const [field, value] = member?.kind === "oneof" ? [member.fields.find(({ localName }) => localName === part.case), part.value] : [member, part];
    if (!field && !name.startsWith("$") && !isUnset(value)) throw new UnknownField(`the stream's schema has no field ${type.name}.${name}`);
    const items: any[] = field?.fieldKind === "list" || field?.fieldKind === "map" ? Object.values(value) : [value];
    for (const item of items) if (field?.message && item?.$typeName) checkGenerated(field.message, item);
  }
}

/** Generated code has a value for each field, and writes none of these. */
function isUnset(value: any): boolean {
  return !value || (typeof value === "object" && Object.values(value).every((part) => part === undefined));
}
