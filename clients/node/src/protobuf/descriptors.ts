/**
 * Brings a registry's descriptor into the form that the Protobuf library needs.
 *
 * Confluent's registry leaves types and defaults as the source spells them, and no registry has the fields' JSON names.
 */

import { clearField } from "@bufbuild/protobuf";
import { type DescriptorProto, FieldDescriptorProto_Type as Type, FieldDescriptorProtoSchema, type FileDescriptorProto } from "@bufbuild/protobuf/wkt";

type Files = Map<string, FileDescriptorProto>;
type Scope = [name: string, owner: FileDescriptorProto | DescriptorProto];

const HEX_OR_OCTAL = /^(-?)0(x[0-9a-f]+|[0-7]+)$/i;

/** Adds what protoc would have written. `files` has the file's imports by name. */
export function complete(file: FileDescriptorProto, files: Files): void {
  const kinds = visibleTypes(file, files);
  for (const [scope, owner] of scopesOf(file)) {
    for (const field of "field" in owner ? owner.field : []) {
      field.jsonName ||= field.name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
      if (field.typeName) {
        field.typeName = resolved(field.typeName, scope, kinds);
        if (field.type !== Type.GROUP) field.type = kinds.get(field.typeName) ?? Type.MESSAGE;
      }
      if (file.syntax === "proto3") clearField(field, FieldDescriptorProtoSchema.field.defaultValue);
      else if (field.defaultValue) field.defaultValue = respelled(field.defaultValue, field.type);
    }
    // Values have no extensions, and streams no services.
    owner.extension = [];
  }
  file.service = [];
}

/** The file and all its messages, each with its full name after a dot. */
function scopesOf(file: FileDescriptorProto): Scope[] {
  const scopes: Scope[] = [[file.package && `.${file.package}`, file]];
  for (const [scope, owner] of scopes) {
    for (const message of "field" in owner ? owner.nestedType : owner.messageType) scopes.push([`${scope}.${message.name}`, message]);
  }
  return scopes;
}

/** The types of a file, of its imports, and of what those import publicly. */
function visibleTypes(file: FileDescriptorProto, files: Files): Map<string, Type> {
  const kinds = new Map<string, Type>();
  const visible = new Set([file, ...file.dependency.map((name) => files.get(name))]);
  for (const other of visible) {
    if (!other) continue;
    for (const index of other.publicDependency) visible.add(files.get(other.dependency[index]!));
    for (const [scope, owner] of scopesOf(other)) {
      if (owner !== other) kinds.set(scope, Type.MESSAGE);
      for (const { name } of owner.enumType) kinds.set(`${scope}.${name}`, Type.ENUM);
    }
  }
  return kinds;
}

/** Looks for a type from the innermost scope outwards. */
function resolved(name: string, scope: string, kinds: Map<string, Type>): string {
  if (kinds.has(`${scope}.${name}`)) return `${scope}.${name}`;
  return scope ? resolved(name, scope.slice(0, scope.lastIndexOf(".")), kinds) : name;
}

/** The library reads only decimal numbers, and drops escaped quotes from bytes. */
function respelled(value: string, type: Type): string {
  if (type === Type.STRING) return value;
  if (type === Type.BYTES) return value.replace(/\\(.)/g, (escape, letter: string) => (`"'`.includes(letter) ? letter : escape));
  return value.replace(HEX_OR_OCTAL, (_, sign: string, digits: string) => sign + BigInt(/^x/i.test(digits) ? `0${digits}` : `0o${digits}`));
}
