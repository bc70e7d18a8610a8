// The three-way merge of JSON values: base is what the user saw, mine is what they made of it, and
// theirs is what is saved now. Pure.

type Fields = Record<string, unknown>;

/** Where a value is: its field, and the list entry that has the field. */
interface Place {
  field: string;
  entry: string;
}

/** Something that the other person did. A secret cannot be read, so it may have changed or not. */
export type Change = Place & ({ kind: "set"; value: unknown } | { kind: "added" | "removed" | "secret" });

export interface Secrets {
  /** The fields that replies omit, and that keep their value if they are left empty. */
  names: readonly string[];
  /** Set if something was saved that replies do not show. */
  mayHaveChanged?: boolean;
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Replies omit many empty values that forms send. */
function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return isFields(value) ? Object.values(value).every(isEmpty) : !value;
}

function keysOf(...all: Fields[]): string[] {
  return [...new Set(all.flatMap((fields) => Object.keys(fields)))];
}

export function same(a: unknown, b: unknown): boolean {
  if (isFields(a) && isFields(b)) return keysOf(a, b).every((key) => same(a[key], b[key]));
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => same(item, b[i]));
  return a === b || (isEmpty(a) && isEmpty(b));
}

/** Returns the fields of now that differ from those of before. */
export function changedFields<T extends object>(before: T, now: T): Partial<T> {
  const changed = Object.entries(now).filter(([key, value]) => !same(value, Reflect.get(before, key)));
  return Object.fromEntries(changed) as Partial<T>;
}

/** Reports whether the user has entered a secret anywhere in a value. */
export function hasSecret(value: unknown, names: readonly string[]): boolean {
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).some(([key, item]) => (names.includes(key) ? !isEmpty(item) : hasSecret(item, names)));
}

function nameOf(entry: unknown): string {
  if (!isFields(entry)) return String(entry);
  return String(["title", "name", "url"].map((key) => entry[key]).find(Boolean) ?? "");
}

/**
 * Returns, for each entry of list, the index of the entry of base that it was made from, or -1. Without
 * IDs, that is an equal entry, or else the closest one that has its name or differs in one field.
 * An entry without a name is known by its position.
 * @param keepsPositions is set for a list whose entries were edited in place
 */
function match(base: unknown[], list: unknown[], keepsPositions = false): number[] {
  const distance = (old: unknown, entry: unknown, isSamePosition: boolean): number => {
    if (!isFields(old) || !isFields(entry)) return old === entry ? 0 : Infinity;
    if ("id" in old) return old["id"] === entry["id"] ? 0 : Infinity;
    const n = keysOf(old, entry).filter((key) => !same(old[key], entry[key])).length;
    const hasSameName = nameOf(old) === "" ? isSamePosition : nameOf(old) === nameOf(entry);
    return n <= 1 || hasSameName || (keepsPositions && isSamePosition) ? n : Infinity;
  };
  const isInPlace = base.length === list.length;
  const pairs = list
    .flatMap((entry, i) => base.map((old, from) => ({ i, from, n: distance(old, entry, isInPlace && i === from) })))
    .filter(({ n }) => n < Infinity)
    .sort((a, b) => a.n - b.n);
  const origins = list.map(() => -1);
  for (const { i, from } of pairs) if (origins[i] === -1 && !origins.includes(from)) origins[i] = from;
  return origins;
}

/** Lists what has happened to a value. */
function changesOf(base: unknown, theirs: unknown, place: Place): Change[] {
  if (same(base, theirs)) return [];
  if (isFields(theirs)) {
    const old = isFields(base) ? base : {};
    return keysOf(old, theirs).flatMap((field) => changesOf(old[field], theirs[field], { ...place, field }));
  }
  if (isFields(base)) return [{ ...place, kind: "removed" }];
  if (!Array.isArray(theirs) || !theirs.some(isFields)) return [{ ...place, kind: "set", value: theirs }];
  const old: unknown[] = Array.isArray(base) ? base : [];
  const origins = match(old, theirs);
  const at = (entry: unknown) => ({ field: "", entry: nameOf(entry) });
  return [
    ...old.flatMap((entry, i): Change[] => (origins.includes(i) ? [] : [{ ...at(entry), kind: "removed" }])),
    ...theirs.flatMap((entry, i): Change[] => {
      const before = old[origins[i] ?? -1];
      return before ? changesOf(before, entry, at(before)) : [{ ...at(entry), kind: "added" }];
    }),
  ];
}

class Merger {
  readonly conflicts: Change[] = [];

  constructor(private readonly secrets: Secrets) {}

  value(base: unknown, mine: unknown, theirs: unknown, place: Place): unknown {
    if (isFields(mine) && isFields(theirs)) return this.fields(isFields(base) ? base : {}, mine, theirs, place);
    if (Array.isArray(mine) && Array.isArray(theirs ?? []))
      return this.list(Array.isArray(base) ? base : [], mine, (theirs ?? []) as unknown[]);
    if (same(base, theirs) || same(mine, theirs)) return mine;
    if (same(base, mine)) return theirs;
    this.conflicts.push(...changesOf(base, theirs, place));
    return mine;
  }

  private fields(base: Fields, mine: Fields, theirs: Fields, place: Place): Fields {
    // A password that was typed for one address must not be sent to another.
    const secret = this.secrets.names.find((name) => !isEmpty(mine[name]));
    if (secret && (this.secrets.mayHaveChanged || !same(base, theirs)))
      this.conflicts.push({ ...place, field: secret, kind: "secret" });
    const merge = (field: string) => this.value(base[field], mine[field], theirs[field], { ...place, field });
    return Object.fromEntries(keysOf(mine, theirs).map((field) => [field, merge(field)]));
  }

  /** Keeps the user's order, so that the node's errors name the entries by their place in the form. */
  private list(base: unknown[], mine: unknown[], theirs: unknown[]): unknown[] {
    const [myOrigins, theirOrigins] = [match(base, mine, true), match(base, theirs)];
    const mergeEntry = (from: number, entry: unknown) => {
      const other = theirs[theirOrigins.indexOf(from)];
      return this.value(base[from], entry, other, { field: "", entry: nameOf(base[from]) });
    };
    const kept = mine.flatMap((entry, i) => {
      const from = myOrigins[i] ?? -1;
      if (from === -1) return [entry];
      const isRemovedByThem = !theirOrigins.includes(from) && same(base[from], entry);
      return isRemovedByThem ? [] : [mergeEntry(from, entry)];
    });
    // Removing an entry conflicts with their edit of it.
    for (const from of base.keys()) if (!myOrigins.includes(from)) mergeEntry(from, undefined);
    const added = theirs.filter((entry, i) => theirOrigins[i] === -1 && !kept.some((other) => same(other, entry)));
    return [...kept, ...added];
  }
}

/** Applies both sides' changes. Where they conflict, the value is the user's. */
export function merge<T>(base: T, mine: T, theirs: T, secrets: Secrets = { names: [] }) {
  const merger = new Merger(secrets);
  const value = merger.value(base, mine, theirs, { field: "", entry: "" }) as T;
  return { value, conflicts: merger.conflicts };
}
