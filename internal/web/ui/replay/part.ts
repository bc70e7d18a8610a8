/** A part of a video's edit page, which the page's one Save stores. */
export interface EditorPart {
  hasChanges(): boolean;
  /** Checks the fields, and returns the function that stores them. Throws a Mistake. */
  prepare(): Promise<() => Promise<void>>;
}

export interface TrimPart extends EditorPart {
  /** Reports whether the selection has a part that viewers cannot see now. */
  restoresMedia(): boolean;
  /** Loads what has been saved since, such as a thumbnail. */
  refresh(): Promise<void>;
}

export interface MediaParts {
  captions?: EditorPart | undefined;
  trim?: TrimPart | undefined;
  thumbnail?: EditorPart | undefined;
}
