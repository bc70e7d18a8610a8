// The organizer's corrections to what an import has made of a file.
import type { ImportedProgram } from "../api/talks.ts";
import type { Query } from "../api/types.ts";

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

  kindOf(row: ImportedRow): Kind {
    return this.rows.get(row.id)?.kind ?? row.kind;
  }

  guessFor(row: ImportedRow): Kind {
    return this.rows.get(row.id)?.guess ?? row.kind;
  }

  /** Choosing the original guess again removes the correction. */
  setKind(row: ImportedRow, kind: Kind): void {
    const guess = this.guessFor(row);
    if (kind === guess) this.rows.delete(row.id);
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
