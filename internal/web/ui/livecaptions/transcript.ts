// A scrolling transcript that follows the newest text unless the reader has scrolled back.
import { el } from "../dom.ts";
import { continuation, type Line } from "./rows.ts";

const maxParagraphs = 300;
const paragraphLength = 200;
/** How many of the last pieces can be corrected. */
const maxCorrectable = 1000;

type Piece = Pick<Line, "text"> & Partial<Pick<Line, "id" | "corrections">>;

export class Transcript {
  private paragraph: HTMLElement | undefined;
  private readonly nodes = new Map<string, Text>();

  constructor(private readonly root: HTMLElement) {}

  clear(): void {
    this.root.replaceChildren();
    this.paragraph = undefined;
    this.nodes.clear();
  }

  add(pieces: Piece[]): void {
    const { root } = this;
    const following = root.scrollHeight - root.scrollTop - root.clientHeight < 80;
    for (const piece of pieces) {
      for (const { id, text } of piece.corrections ?? []) this.correct(id, text);
      this.append(piece);
    }
    for (const id of this.nodes.keys()) {
      if (this.nodes.size <= maxCorrectable) break;
      this.nodes.delete(id);
    }
    while (root.childElementCount > maxParagraphs) root.firstElementChild?.remove();
    if (following) this.scrollToEnd();
  }

  scrollToEnd(): void {
    this.root.scrollTop = this.root.scrollHeight;
  }

  private correct(id: string, text: string): void {
    const node = this.nodes.get(id);
    if (node) node.data = text && continuation(node.previousSibling ? " " : "", text);
  }

  private append({ id, text }: Piece): void {
    if (text.trim()) {
      this.paragraph ??= this.root.appendChild(el("p", { dir: "auto" }));
      // A node for each piece lets screen readers announce only what is new.
      const node = new Text(continuation(this.paragraph.textContent ?? "", text.trim()));
      this.paragraph.append(node);
      if (id) this.nodes.set(id, node);
    }
    const limit = /[.!?。]$/.test(text) ? paragraphLength : 5 * paragraphLength;
    if (text.endsWith("\n") || (this.paragraph?.textContent?.length ?? 0) > limit) this.paragraph = undefined;
  }
}
