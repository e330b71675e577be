/** Finds the members of a value that a schema declares, refuses as unknown, or refuses for being null. */

import type { AnySchemaObject, FuncKeywordDefinition, ValidateFunction } from "ajv";

import type { Source } from "../language";
import { setOwn } from "../values";
import { regExp } from "./patterns";
import { compiled, NOTED, passes } from "./validation";

/** Members are named by JSON pointers. */
export interface Members {
  /** Those that `properties` names, in any part of the schema that applies at their place. */
  named: Set<string>;
  /** These, and those of `patternProperties` or of a schema in `additionalProperties`. */
  declared: Set<string>;
  /** Those that a closed object refuses, and that no other part declares. */
  unknown: string[];
  /** All that have a fault of their own. */
  faulty: Set<string>;
}

/** Lets the validator follow references and branches, and note what it meets. */
export class Inspector {
  readonly #validate: ValidateFunction;
  #named = new Set<string>();
  #declared = new Set<string>();

  constructor(source: Source) {
    const noting: FuncKeywordDefinition = { keyword: NOTED, type: "object", errors: false, compile: (_, node) => this.#noter(node) };
    this.#validate = compiled(source, "current", { allErrors: true, noting });
  }

  /** Takes what `judged` has returned. */
  inspect(holder: [unknown]): Members {
    const [named, declared] = ([this.#named, this.#declared] = [new Set<string>(), new Set<string>()]);
    const errors = passes(this.#validate, holder) ? [] : (this.#validate.errors ?? []);
    const refused = errors.flatMap(({ instancePath, params }) => {
      const name: unknown = params["additionalProperty"] ?? params["unevaluatedProperty"];
      return typeof name === "string" ? [pointerTo(instancePath, name)] : [];
    });
    const unknown = [...new Set(refused).difference(declared)];
    return { named, declared, unknown, faulty: new Set(errors.map(({ instancePath }) => instancePath)) };
  }

  #noter(node: AnySchemaObject): (data: object, place?: { instancePath: string }) => boolean {
    const patterns = Object.keys((node["patternProperties"] ?? {}) as object).map((pattern) => regExp(pattern, "current"));
    const rest: unknown = node["additionalProperties"];
    const declaresAll = typeof rest === "object" && Object.keys(rest ?? {}).length > 0;
    return (data, place) => {
      for (const name of Object.keys(data)) {
        const pointer = pointerTo(place?.instancePath ?? "", name);
        const isNamed = Object.hasOwn((node["properties"] ?? {}) as object, name);
        if (isNamed) this.#named.add(pointer);
        if (isNamed || declaresAll || patterns.some((pattern) => pattern.test(name))) this.#declared.add(pointer);
      }
      return true;
    };
  }
}

/** The object that has a member, and the member's name. */
export function placeOf(value: unknown, pointer: string): [owner: Record<string, unknown> | undefined, name: string] {
  const steps = pointer.split("/").slice(1).map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"));
  const name = steps.pop() ?? "";
  const owner = steps.reduce((outer, step) => (outer as Record<string, unknown> | undefined)?.[step], value);
  return [owner as Record<string, unknown> | undefined, name];
}

/** Sets a member, or removes it for `undefined`. */
export function put(value: unknown, pointer: string, member: unknown): void {
  const [owner, name] = placeOf(value, pointer);
  if (owner && member === undefined) delete owner[name];
  else if (owner) setOwn(owner, name, member);
}

function pointerTo(owner: string, name: string): string {
  return `${owner}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
}
