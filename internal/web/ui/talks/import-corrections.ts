// The organizer's corrections to what an import has made of a file.
import type { ImportedProgram } from "../api/talks.ts";
import type { Query } from "../api/types.ts";
import type { BreakChoices } from "./preview.ts";

export type ImportedRow = ImportedProgram["rows"][number];
export type ImportedColumn = ImportedProgram["tableColumns"][number];
type Kind = ImportedRow["kind"];

interface RowCorrection {
  kind: Kind;
  /** What the row was before its first correction. */
  guess: Kind;
  /** HH:MM, or "" for the file's own time. */
  start: string;
}

export class Corrections {
  readonly rows = new Map<string, RowCorrection>();
  /** The IDs of the rows with which the next day starts. */
  readonly newDays = new Set<string>();
  /** The roles, by the column's ID. */
  readonly columns = new Map<number, string>();
  /** 0 keeps the file's years. */
  year = 0;

  /** @param breakChoices returns the Break checkboxes of each room in the preview */
  constructor(private readonly breakChoices: () => BreakChoices[]) {}

  /** Returns what a row will be saved as. The checkboxes of its talks decide if they all agree. */
  kindOf(row: ImportedRow): Kind {
    const kind = this.rows.get(row.id)?.kind ?? row.kind;
    if (kind !== "talk" && kind !== "break") return kind;
    const states = this.breakChoices().flatMap((room) => (row.talks ?? []).flatMap((id) => room.isChecked(id) ?? []));
    if (new Set(states).size !== 1) return kind;
    return states[0] ? "break" : "talk";
  }

  guessFor(row: ImportedRow): Kind {
    return this.rows.get(row.id)?.guess ?? row.kind;
  }

  /** Choosing the original guess again removes the correction, unless it has to overrule a checkbox. */
  setKind(row: ImportedRow, kind: Kind): void {
    const guess = this.guessFor(row);
    const overrulesCheckbox = this.kindOf(row) !== (this.rows.get(row.id)?.kind ?? row.kind);
    for (const room of this.breakChoices()) {
      for (const id of row.talks ?? []) room.forget(id);
    }
    if (kind === guess && !overrulesCheckbox) this.rows.delete(row.id);
    else this.rows.set(row.id, { kind, guess, start: this.rows.get(row.id)?.start ?? "" });
  }

  query(): Query<"readProgram"> {
    const rows = [...this.rows].map(([id, { kind, start }]) => [id, kind, start].filter(Boolean).join(":"));
    const columns = [...this.columns].map(([id, role]) => `${id}:${role}`);
    return {
      partial: true,
      rows: rows.join(),
      newDays: [...this.newDays].join(),
      columns: columns.join(),
      year: this.year,
    };
  }
}

/** What the parts of the review share. */
export interface Review {
  imported: ImportedProgram;
  corrections: Corrections;
  /** Reads the file again with the corrections. */
  changed: () => void;
}
